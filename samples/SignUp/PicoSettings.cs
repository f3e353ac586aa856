namespace SignUp;

/// <summary>The section <c>Pico</c> of the configuration.</summary>
/// <param name="Program">The program <c>pico</c>, which writes invitations.</param>
/// <param name="Namespace">The namespace of Pico's release.</param>
/// <param name="Server">The upstream port, as customers reach it.</param>
/// <param name="Door">The proxy port, as this application reaches it, with the scheme <c>socks5</c>.</param>
/// <param name="ClientsKeyFile">The private key (ES256) whose public half the proxy port has.</param>
/// <param name="Workers">The ServiceAccount of the shared workers, as NAMESPACE/NAME. Its pods reach each new customer. Empty: there are none.</param>
internal sealed record PicoSettings(string Program, string Namespace, string Server, Uri Door, string ClientsKeyFile, string Workers = "");
