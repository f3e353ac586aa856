namespace Pico.IntegrationTests.Delivery;

/// <summary>How a service says which request it answers: in a header, and again in the body.</summary>
internal static class Stamp
{
    /// <summary>The header with the request's number.</summary>
    public const string Header = "X-Answers";

    /// <summary>The stamp of an answer to something that no client has sent as a request.</summary>
    public const int Nobody = 0;

    /// <summary>The body of the answer to a request.</summary>
    public static string FormatBody(int number) => $"This answers request {number}.";

    /// <summary>Records a body that does not fit the stamp of its head. One that ends with its connection may be cut short.</summary>
    public static void CheckBody(History history, int number, int? stamp, string body)
    {
        if (stamp is { } stamped && !FormatBody(stamped).StartsWith(body, StringComparison.Ordinal))
            history.Record(new ReadOtherBody(number, body));
    }
}
