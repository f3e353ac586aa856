namespace Pico.Core;

/// <summary>
/// What the injector tells an agent sidecar about its pod's shutdown. These are facts of the pod rather than options, so the variables are outside
/// the <c>PICO_</c> prefix. A hook's URL could not carry them in a service mesh.
/// </summary>
/// <param name="StreamGrace">How long open streams can last after the drain begins.</param>
/// <param name="IsNative">True for a native sidecar, which gets SIGTERM only after the application has exited.</param>
public sealed record SidecarShutdown(TimeSpan StreamGrace, bool IsNative)
{
    private const string GraceVariable = "_PICO_STREAM_GRACE";
    private const string ModeVariable = "_PICO_SIDECAR_MODE";
    private const string Native = "native";

    /// <summary>Reads it from environment variables. Returns null if the injector did not set them.</summary>
    public static SidecarShutdown? Read(Func<string, string?> getVariable)
    {
        ArgumentNullException.ThrowIfNull(getVariable);
        return Duration.TryParse(getVariable(GraceVariable), out var grace) ? new(grace, getVariable(ModeVariable) == Native) : null;
    }

    /// <summary>The variables for the agent's container.</summary>
    public IEnumerable<(string Name, string Value)> ToVariables() =>
        [(GraceVariable, Duration.Format(StreamGrace)), (ModeVariable, IsNative ? Native : "container")];
}
