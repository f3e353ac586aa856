namespace Pico.Agent.Endpoints;

/// <summary>The warning of an address that is valid, but probably not what its author has meant.</summary>
internal static class AddressNotice
{
    /// <summary>One line that names the endpoint; null if its address raises no doubt.</summary>
    public static string? For(EndpointSpec spec) => PortMappingNotice.For(spec.Service) is { } notice ? $"{spec.Id}: {notice}" : DatabaseNotice.For(spec);
}
