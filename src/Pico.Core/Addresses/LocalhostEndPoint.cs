using System.Net;

namespace Pico.Core.Addresses;

/// <summary>Where to listen for who connects to <c>localhost</c>: on 127.0.0.1, and on ::1 where the machine has that, for programs differ in which they try.</summary>
/// <param name="port">The port.</param>
public sealed class LocalhostEndPoint(int port) : IPEndPoint(IPAddress.Loopback, port), ISpanFormattable
{
    /// <inheritdoc/>
    public override string ToString() => $"localhost:{Port}";

    // Interpolated strings and logs ask this interface first, for which the base class would give 127.0.0.1.
    string IFormattable.ToString(string? format, IFormatProvider? formatProvider) => ToString();

    bool ISpanFormattable.TryFormat(Span<char> destination, out int charsWritten, ReadOnlySpan<char> format, IFormatProvider? provider) =>
        destination.TryWrite(provider, $"{ToString()}", out charsWritten);
}
