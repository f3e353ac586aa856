using Pico.Server.Errors;

namespace Pico.Server.Observing;

/// <summary>What the access log says of a refusal, beyond what the client was told.</summary>
/// <param name="Cause">The true cause, if the answer hides it.</param>
/// <param name="EndpointId">
/// The requested endpoint. Null unless a token, record or agent has that name, so that strangers cannot write arbitrary text to the log.
/// </param>
internal readonly record struct RefusalNote(EndCause Cause, string? EndpointId);
