namespace Pico.Core;

/// <summary>
/// What the injector tells an agent in a sidecar container, which gets SIGTERM only after the application has exited.
/// These are facts of the pod rather than options, so the variables are outside the <c>PICO_</c> prefix. A hook's URL could not carry them in a service mesh.
/// </summary>
/// <param name="StreamGrace">How long open streams can last after the drain begins.</param>
public sealed record SidecarShutdown(TimeSpan StreamGrace)
{
    private const string GraceVariable = "_PICO_STREAM_GRACE";
    private const string ModeVariable = "_PICO_SIDECAR_MODE";
    private const string Native = "native";

    /// <summary>Reads it from environment variables. Returns null unless the injector has set them for a sidecar container.</summary>
    public static SidecarShutdown? Read(Func<string, string?> getVariable)
    {
        ArgumentNullException.ThrowIfNull(getVariable);
        return getVariable(ModeVariable) == Native && Duration.TryParse(getVariable(GraceVariable), out var grace) ? new(grace) : null;
    }

    /// <summary>The variables for the agent's container.</summary>
    public IEnumerable<(string Name, string Value)> ToVariables() => [(GraceVariable, Duration.Format(StreamGrace)), (ModeVariable, Native)];
}
