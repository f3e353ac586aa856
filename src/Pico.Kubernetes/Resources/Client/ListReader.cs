using System.Text.Json;
using k8s.Models;

namespace Pico.Kubernetes.Resources.Client;

/// <summary>Decodes a list response one item at a time, so that its memory follows the largest item and not the size of the page.</summary>
/// <param name="onItem">Takes each item as soon as it has arrived. The response may still turn out to be incomplete.</param>
internal sealed class ListReader<T>(Action<T> onItem)
{
    /// <summary>The limit for one item's JSON. By default, etcd stores objects of up to 1.5 MiB, and JSON's escapes can make them six times as long.</summary>
    public const int MaxItemBytes = 32 * 1024 * 1024;

    private const int InitialBufferBytes = 64 * 1024;

    // The depths of tokens in {"metadata": {…}, "items": [{…}, {…}]}.
    private const int ListDepth = 0;
    private const int ItemDepth = 2;

    private JsonReaderState _state;
    private V1ListMeta? _metadata;

    /// <summary>
    /// Reads <paramref name="body"/> to its end, and returns the list's metadata. Throws <see cref="JsonException"/> if the JSON is malformed or incomplete,
    /// and <see cref="InvalidDataException"/> if it is not a list.
    /// </summary>
    public async Task<V1ListMeta> ReadAsync(Stream body, CancellationToken cancellationToken)
    {
        var buffer = new byte[InitialBufferBytes];
        var length = 0;
        var isEnd = false;
        while (!isEnd)
        {
            // An incomplete item is scanned again from its start. Filling at least half a buffer between two scans keeps the work linear.
            if (length > buffer.Length / 2)
                Array.Resize(ref buffer, buffer.Length * 2);
            length += await body.ReadAtLeastAsync(buffer.AsMemory(length), buffer.Length - length, throwOnEndOfStream: false, cancellationToken);
            isEnd = length < buffer.Length;
            var consumed = Consume(buffer.AsSpan(0, length), isEnd);
            length -= consumed;
            if (length > MaxItemBytes)
                throw new InvalidDataException($"An item of the list is larger than {MaxItemBytes / 1024 / 1024} MiB.");
            buffer.AsSpan(consumed, length).CopyTo(buffer);
        }

        return _metadata is { ResourceVersion.Length: > 0 } ? _metadata : throw NotAList("it has no resource version");
    }

    // Returns the number of bytes that are done with. The rest is the beginning of an item or member.
    private int Consume(ReadOnlySpan<byte> json, bool isEnd)
    {
        var reader = new Utf8JsonReader(json, isEnd, _state);
        var ahead = reader;
        while (TryReadNext(ref ahead, json))
            reader = ahead;
        _state = reader.CurrentState;
        return (int)reader.BytesConsumed;
    }

    private bool TryReadNext(ref Utf8JsonReader reader, ReadOnlySpan<byte> json) => reader.Read() && (reader.CurrentDepth, reader.TokenType) switch
    {
        (ListDepth, JsonTokenType.StartObject or JsonTokenType.EndObject) => true,
        (ListDepth, _) => throw NotAList("it is not an object"),
        (ItemDepth, JsonTokenType.StartObject) => TryReadItem(ref reader, json),
        (ItemDepth, _) => throw NotAList("an item is not an object"),
        (_, JsonTokenType.EndArray) => true,
        _ when reader.ValueTextEquals("items"u8) => TryEnterItems(ref reader),
        _ when reader.ValueTextEquals("metadata"u8) => reader.Read() && TryDeserialize(ref reader, json, out _metadata),
        _ => reader.TrySkip(),
    };

    private static bool TryEnterItems(ref Utf8JsonReader reader)
    {
        if (!reader.Read())
            return false;
        return reader.TokenType is JsonTokenType.StartArray or JsonTokenType.Null ? true : throw NotAList("its items are not an array");
    }

    private bool TryReadItem(ref Utf8JsonReader reader, ReadOnlySpan<byte> json)
    {
        if (!TryDeserialize(ref reader, json, out T? item))
            return false;
        onItem(item!);
        return true;
    }

    private static bool TryDeserialize<TValue>(ref Utf8JsonReader reader, ReadOnlySpan<byte> json, out TValue? value)
    {
        var start = (int)reader.TokenStartIndex;
        var isComplete = reader.TrySkip();
        value = isComplete ? KubeJson.Deserialize<TValue>(json[start..(int)reader.BytesConsumed]) : default;
        return isComplete;
    }

    private static InvalidDataException NotAList(string reason) => new($"The response is not a Kubernetes API list: {reason}.");
}
