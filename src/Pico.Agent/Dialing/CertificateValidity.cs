namespace Pico.Agent.Dialing;

/// <summary>When a server's certificate is valid. The agent reports this, because only agents see the certificate of an ingress.</summary>
/// <param name="Start">The start of its validity.</param>
/// <param name="End">Its expiry.</param>
internal sealed record CertificateValidity(DateTimeOffset Start, DateTimeOffset End);
