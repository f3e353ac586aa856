using System.Net;
using System.Security.Cryptography;
using System.Text;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace SignUp;

/// <summary>What a customer's service has answered.</summary>
/// <param name="Status">The HTTP status.</param>
/// <param name="Text">The start of the body.</param>
internal sealed record Answer(int Status, string Text);

/// <summary>Reaches a customer's service through the proxy port, with a token for that customer alone.</summary>
internal sealed class Door(PicoSettings settings, TimeProvider time)
{
    private const int MaxAnswerBytes = 2000;
    private static readonly TimeSpan TokenLifetime = TimeSpan.FromMinutes(5);

    private readonly SigningCredentials _key = ReadKey(settings.ClientsKeyFile);

    /// <summary>Sends one GET to the customer's service.</summary>
    public async Task<Answer> GetAsync(Customer customer, CancellationToken cancellationToken)
    {
        // One client for each customer: two of them may have the same address, and must never share a connection.
        var proxy = new WebProxy(settings.Door) { Credentials = new NetworkCredential(customer.EndpointId, Mint(customer)) };
        using var http = new HttpClient(new SocketsHttpHandler { Proxy = proxy, AllowAutoRedirect = false });
        using var response = await http.GetAsync(customer.Service, HttpCompletionOption.ResponseHeadersRead, cancellationToken);
        await using var body = await response.Content.ReadAsStreamAsync(cancellationToken);
        var start = new byte[MaxAnswerBytes];
        var length = await body.ReadAtLeastAsync(start, start.Length, throwOnEndOfStream: false, cancellationToken);
        return new((int)response.StatusCode, Encoding.UTF8.GetString(start, 0, length));
    }

    private static SigningCredentials ReadKey(string path)
    {
        var key = ECDsa.Create();
        key.ImportFromPem(File.ReadAllText(path));
        return new(new ECDsaSecurityKey(key), SecurityAlgorithms.EcdsaSha256);
    }

    // A SOCKS5 password has 255 bytes at the most, so the token has only these three claims.
    private string Mint(Customer customer) => new JsonWebTokenHandler { SetDefaultTimesOnTokenCreation = false }.CreateToken(new SecurityTokenDescriptor
    {
        Expires = (time.GetUtcNow() + TokenLifetime).UtcDateTime,
        Claims = new Dictionary<string, object>
        {
            ["sub"] = "sign-up",
            ["pico"] = new Dictionary<string, object> { ["endpoints"] = new[] { customer.EndpointId } },
        },
        SigningCredentials = _key,
    });
}
