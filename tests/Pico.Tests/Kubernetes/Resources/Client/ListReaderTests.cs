using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Threading.Channels;
using k8s.Models;
using Pico.Kubernetes.Resources.Client;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Resources.Client;

/// <summary>Decoding a list response one item at a time.</summary>
public sealed class ListReaderTests
{
    private const string Metadata = """ "metadata": {"resourceVersion": "7"} """;

    // Text that looks like the list's own structure, and characters of several bytes.
    private static readonly string[] Words = ["a", "\"items\": [", "]}", "\\", "é", "😀", "\n", "metadata"];

    private readonly List<V1ConfigMap> _items = [];

    [Fact]
    public async Task RandomList_InRandomChunks_GivesItsItemsAndMetadata()
    {
        var random = TestSeed.CreateRandom();
        for (var round = 0; round < 40; round++)
        {
            var texts = Enumerable.Range(0, random.Next(30)).Select(_ => RandomText(random)).ToArray();
            _items.Clear();

            var metadata = await ReadAsync(InChunks(RandomList(random, texts), random));

            Assert.Equal(texts, _items.Select(item => item.Data["text"]));
            Assert.Equal(("7", "next"), (metadata.ResourceVersion, metadata.ContinueProperty));
        }
    }

    [Fact]
    public async Task RandomList_CutAnywhere_Fails()
    {
        var random = TestSeed.CreateRandom();
        for (var round = 0; round < 40; round++)
        {
            var list = RandomList(random, [RandomText(random), RandomText(random)]);
            var length = round == 0 ? list.Length - 1 : random.Next(list.Length);

            await Assert.ThrowsAnyAsync<JsonException>(() => ReadAsync(new MemoryStream(list, 0, length)));
        }
    }

    [Theory]
    [InlineData("{" + Metadata + "}")]
    [InlineData("{" + Metadata + ", \"items\": null}")]
    [InlineData("{\"items\": [], " + Metadata + "}\n")]
    public async Task List_WithoutItems_IsEmpty(string json)
    {
        Assert.Equal("7", (await ReadAsync(json)).ResourceVersion);
        Assert.Empty(_items);
    }

    [Theory]
    [InlineData("[]", "it is not an object")]
    [InlineData("null", "it is not an object")]
    [InlineData("{\"metadata\": null}", "it has no resource version")]
    [InlineData("{\"items\": {}, " + Metadata + "}", "its items are not an array")]
    [InlineData("{\"items\": [null], " + Metadata + "}", "an item is not an object")]
    public async Task Response_ThatIsNoList_IsRefusedWithTheReason(string json, string reason)
    {
        var failure = await Assert.ThrowsAsync<InvalidDataException>(() => ReadAsync(json));

        Assert.Equal($"The response is not a Kubernetes API list: {reason}.", failure.Message);
    }

    [Fact]
    public async Task LongPage_IsReadOnlyAFewItemsAhead()
    {
        const int ItemBytes = 100_000;
        var item = Item(new string('x', ItemBytes)).ToJsonString();
        using var page = new MemoryStream(Encoding.UTF8.GetBytes($"{{{Metadata}, \"items\": [{string.Join(',', Enumerable.Repeat(item, 100))}]}}"));
        var ahead = new List<long>();
        var reader = new ListReader<V1ConfigMap>(_ => ahead.Add(page.Position - (ahead.Count * item.Length)));

        await reader.ReadAsync(page, TestContext.Current.CancellationToken);

        Assert.Equal(100, ahead.Count);
        Assert.InRange(ahead.Max(), ItemBytes, 4 * ItemBytes);
    }

    [Fact]
    public async Task Item_AsLargeAsEtcdStores_IsRead_AlthoughEachCharacterIsEscaped()
    {
        var text = new string('<', 1536 * 1024);

        await ReadAsync($"{{{Metadata}, \"items\": [{Item(text).ToJsonString()}]}}");

        Assert.Equal(text, Assert.Single(_items).Data["text"]);
    }

    [Fact]
    public async Task Item_WithoutAnEnd_IsRefusedAtTheLimit()
    {
        var chunks = Channel.CreateUnbounded<byte[]>();
        chunks.Writer.TryWrite("{\"items\": [{\"kind\": \""u8.ToArray());
        var chunk = new byte[ListReader<V1ConfigMap>.MaxItemBytes / 32];
        Array.Fill(chunk, (byte)'x');
        for (var i = 0; i < 64; i++)
            chunks.Writer.TryWrite(chunk);

        var failure = await Assert.ThrowsAsync<InvalidDataException>(() => ReadAsync(new LineStream(chunks.Reader)));

        Assert.Equal("An item of the list is larger than 32 MiB.", failure.Message);
    }

    private static JsonObject Item(string text) => new() { ["metadata"] = new JsonObject { ["name"] = "a" }, ["data"] = new JsonObject { ["text"] = text } };

    // From empty to a few times the reader's first buffer.
    private static string RandomText(Random random) => string.Concat(random.GetItems(Words, random.Next(1 << random.Next(16))));

    private static byte[] RandomList(Random random, string[] texts)
    {
        KeyValuePair<string, JsonNode?>[] members =
        [
            new("kind", "ConfigMapList"),
            new("metadata", new JsonObject { ["resourceVersion"] = "7", ["continue"] = "next" }),
            new("items", new JsonArray([.. texts.Select(Item)])),
            new("unknown", new JsonObject { ["items"] = new JsonArray(Item(RandomText(random))) }),
        ];
        random.Shuffle(members);
        return Encoding.UTF8.GetBytes(new JsonObject(members).ToJsonString(new() { WriteIndented = random.Next(2) == 0 }));
    }

    private static LineStream InChunks(byte[] bytes, Random random)
    {
        var chunks = Channel.CreateUnbounded<byte[]>();
        foreach (var chunk in bytes.Chunk(random.Next(1, 20_000)))
            chunks.Writer.TryWrite(chunk);
        chunks.Writer.Complete();
        return new(chunks.Reader);
    }

    private Task<V1ListMeta> ReadAsync(string json) => ReadAsync(new MemoryStream(Encoding.UTF8.GetBytes(json)));

    private Task<V1ListMeta> ReadAsync(Stream body) => new ListReader<V1ConfigMap>(_items.Add).ReadAsync(body, TestContext.Current.CancellationToken);
}
