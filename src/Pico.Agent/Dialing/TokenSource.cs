using Pico.Core;
using Pico.Core.Customers;
using Pico.Core.Files;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Dialing;

/// <summary>The credential in a file, read at every use, since it may be rotated.</summary>
internal sealed class TokenSource(string file)
{
    private const int MaxLength = 16 * 1024;

    /// <summary>As <see cref="Read"/>, on another thread: a pipe or a slow mount must not hold the one that serves sockets.</summary>
    public Task<string> ReadAsync(CancellationToken cancellationToken) => Task.Run(Read, cancellationToken);

    /// <summary>The token; empty if no file is set. Throws <see cref="TunnelException"/> when the file has none.</summary>
    public string Read()
    {
        if (file.Length == 0)
            return "";
        if (IsSecret(file))
            throw new TunnelException(TunnelError.Internal, "the token file option contains the secret itself; specify the path to a file instead");
        try
        {
            var content = InputFile.ReadBytes(file, MaxLength);
            var token = TokenFile.Unwrap(InputFile.Decode(content));
            if (Secrets.IsPlaceholder(token))
                throw Bad($"has no token: {Secrets.PlaceholderProblem}", DialCause.MalformedToken);
            if (token.Length > 0 && IsToken(token))
                return token;
            var problem = CredentialKind.Explain(content, "does not contain a token (one line of printable ASCII)");
            throw Bad(problem, token.Length > 0 ? DialCause.MalformedToken : null);
        }
        catch (Exception e) when (e is (IOException or UnauthorizedAccessException) and not TunnelException)
        {
            throw new TunnelException(TunnelError.Internal, $"the token file {file} cannot be read: {Cause.Of(e)}", e);
        }
    }

    /// <summary>True if <paramref name="text"/> can stand in a header's value without breaking out of it.</summary>
    public static bool IsToken(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return text.Length <= MaxLength && !text.AsSpan().ContainsAnyExceptInRange('!', '~');
    }

    /// <summary>True if a JWT, a customer's secret or a private key stands in the place of <paramref name="path"/>. Logs name paths.</summary>
    public static bool IsSecret(string path)
    {
        var text = TokenFile.Unwrap(path);
        var isJwt = text.StartsWith("eyJ", StringComparison.Ordinal) && text.AsSpan().Count('.') >= 2;
        var isCustomers = CustomerSecret.HasPrefix(text) && !text.AsSpan().ContainsAny('.', '/');
        return isJwt || isCustomers || text.Contains("PRIVATE KEY-----", StringComparison.Ordinal);
    }

    private TunnelException Bad(string message, DialCause? cause) =>
        DialRefusalException.Create(TunnelError.Internal, cause, $"the token file {file} {message}");
}
