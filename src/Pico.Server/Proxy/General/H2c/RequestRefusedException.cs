namespace Pico.Server.Proxy.General.H2c;

/// <summary>The service has done nothing with a request, which cannot be sent again: too much of its body is gone.</summary>
internal sealed class RequestRefusedException(Exception? inner = null) : IOException("The service refused the request, and its body cannot be resent.", inner);
