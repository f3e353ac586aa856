using System.Buffers.Binary;
using System.Text;

namespace Pico.Benchmarks.Soak;

/// <summary>A connection to PostgreSQL, with its protocol of simple queries. Unlike a driver's pool, it never hides a cut by connecting again.</summary>
internal sealed class PostgresConnection(string endpoint, Stream stream) : CheckedConnection(endpoint, stream)
{
    private const int MaxMessage = 16 << 20;

    /// <summary>A row begins with the number of its columns and the length of the first.</summary>
    private const int RowHead = sizeof(short) + sizeof(int);

    /// <inheritdoc/>
    public override Task BeginAsync(CancellationToken cancellationToken) => ExchangeAsync("", "\0\u0003\0\0user\0postgres\0\0", cancellationToken);

    /// <inheritdoc/>
    public override Task CheckAsync(int size, CancellationToken cancellationToken)
    {
        // Each 32 bytes end with their number, in eight digits, so that bytes from a wrong position show.
        const int First = 10_000_000;
        var (word, count) = (Guid.NewGuid().ToString("N")[..24], size / 32);
        var expected = string.Concat(Enumerable.Range(First, count).Select(number => $"{word}{number}"));
        var sql = $"select string_agg('{word}' || n, '' order by n) from generate_series({First}, {First + count - 1}) n";
        return ExpectAsync(sql, expected, cancellationToken);
    }

    /// <summary>Runs statements, and throws unless their last row is the one value <paramref name="expected"/>; null stands for no row.</summary>
    public async Task ExpectAsync(string sql, string? expected, CancellationToken cancellationToken)
    {
        if (await ExchangeAsync("Q", $"{sql}\0", cancellationToken) != expected)
            throw new BenchmarkException($"The answer of {Endpoint} to `{sql}` is wrong.");
    }

    private async Task<string?> ExchangeAsync(string type, string text, CancellationToken cancellationToken)
    {
        var message = Encoding.ASCII.GetBytes($"{type}\0\0\0\0{text}");
        BinaryPrimitives.WriteInt32BigEndian(message.AsSpan(type.Length), message.Length - type.Length);
        await Stream.WriteAsync(message, cancellationToken);
        string? value = null;
        for (var head = new byte[1 + sizeof(int)]; head[0] != 'Z';) // until ReadyForQuery
        {
            await Stream.ReadExactlyAsync(head, cancellationToken);
            var length = BinaryPrimitives.ReadInt32BigEndian(head.AsSpan(1)) - sizeof(int);
            var body = length is >= 0 and <= MaxMessage ? new byte[length] : throw new BenchmarkException($"{Endpoint} sent the wrong length {length}.");
            await Stream.ReadExactlyAsync(body, cancellationToken);
            if (head[0] == 'E')
                throw new BenchmarkException($"{Endpoint} answered with an error: {Encoding.ASCII.GetString(body).Replace('\0', ' ')}");
            if (head[0] == 'D')
                value = Encoding.ASCII.GetString(body.AsSpan(RowHead));
        }

        return value;
    }
}
