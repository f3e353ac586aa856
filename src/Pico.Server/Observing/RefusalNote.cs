using Pico.Server.Errors;

namespace Pico.Server.Observing;

/// <summary>What the access log says of a refusal, beyond what the client was told.</summary>
/// <param name="Cause">The true cause, if the answer hides it.</param>
/// <param name="EndpointId">
/// The endpoint that the client wanted. Null unless a token, a record or an agent has that name, so that it is no stranger's text.
/// </param>
internal readonly record struct RefusalNote(EndCause Cause, string? EndpointId);
