namespace Pico.Server.Node;

/// <summary>Why a new server stays unready, so that a rollout does not replace better servers.</summary>
/// <param name="Reason">The cause and its remedy.</param>
/// <param name="IsObstacle">False while this may be a usual step of a start, which is neither logged nor a problem in the status.</param>
internal sealed record RolloutHold(string Reason, bool IsObstacle);
