using Microsoft.Extensions.Logging;
using Pico.Configuration.Loading;
using Pico.Core.Customers;
using Pico.Server.Auth;
using Pico.Server.Auth.Customers;
using Pico.Server.Auth.Keys;
using Pico.Server.Errors;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Auth.Customers;

/// <summary>How a server follows <c>upstream.auth.customers-file</c>.</summary>
public sealed class CustomersFileTests : IDisposable
{
    private const string Globex = "---\napiVersion: pico.dev/v1alpha1\nkind: PicoCustomer\nmetadata: {name: globex}\nspec: {}\n";

    private static readonly TimeSpan RereadDelay = TimeSpan.FromMilliseconds(250);

    private readonly TempFolder _folder = new();
    private readonly RecordingLogger _log = new();
    private readonly string _secret = CustomerSecret.Create();

    private string Acme =>
        $"apiVersion: pico.dev/v1alpha1\nkind: PicoCustomer\nmetadata: {{name: acme}}\nspec: {{credentials: [{{sha256: {CustomerSecret.Hash(_secret)}}}]}}\n";

    public void Dispose()
    {
        _folder.Dispose();
        _log.Dispose();
    }

    [Fact(Timeout = 120_000)]
    public async Task File_ThatIsEmpty_MakesThePortAskForCredentials()
    {
        await using var server = await StartAsync("");

        foreach (var token in new[] { null, "eyJ.a.b", _secret, _secret[..^1] })
            Assert.Matches("^401 .*secret", await TestCustomers.RefusalAsync(server.Server.UpstreamAddress, token));
    }

    [Fact(Timeout = 120_000)]
    public async Task Document_ThatNamesNoCustomer_KeepsTheServerFromStarting()
    {
        var failure = await Assert.ThrowsAsync<ServerStartException>(() => StartAsync(Acme.Replace("name:", "nmae:", StringComparison.Ordinal)));

        Assert.Matches(@"^--upstream.auth.customers-file \(.*\): line 1: expected a document with", failure.Message);
    }

    [Fact]
    public void Record_WithAMistake_AtTheStart_ShutsOutOnlyWhatIsWrong()
    {
        using var store = Open(Acme.Replace("sha256", "sha", StringComparison.Ordinal) + Globex, new TestClock());

        Assert.StartsWith("line 1, customer acme: spec.credentials[0].sha is unknown", store.FileError, StringComparison.Ordinal);
        Assert.Empty(store.List.Find("acme")!.Credentials);
        Assert.NotNull(store.List.Find("globex"));
    }

    [Fact(Timeout = 120_000)]
    public async Task Secret_WhoseExpiryTheClockJumpsPast_IsWithdrawnAtTheNextSecond()
    {
        var clock = new TestClock();
        var end = clock.GetUtcNow().AddDays(30);
        using var store = Open(Acme.Replace("}]}", $", expires: {end:yyyy-MM-dd'T'HH:mm}Z}}]}}", StringComparison.Ordinal), clock);
        var token = (await store.VerifyAsync(_secret, TestContext.Current.CancellationToken)).Token!;
        var changed = new TaskCompletionSource();
        store.Changed += () => changed.TrySetResult();

        clock.AdjustTime(end);
        clock.Advance(TimeSpan.FromSeconds(1));

        await changed.Task;
        Assert.Equal(TokenFailure.Expired, store.FindWithdrawal(token)?.Failure);
    }

    [Theory]
    [InlineData(true, "has no PicoCustomer")]
    [InlineData(false, "The last secret of acme expired at 1999-01-31T18:00:00Z")]
    public void File_ThatAdmitsNobody_AtTheStart_GetsAWarning(bool isEmpty, string warning)
    {
        using var store = Open(isEmpty ? "" : Acme.Replace("}]}", ", expires: 1999-01-31T18:00Z}]}", StringComparison.Ordinal), new TestClock());

        Assert.Contains(warning, Assert.Single(_log.Messages, line => line.Level == LogLevel.Warning).Message, StringComparison.Ordinal);
    }

    [Fact(Timeout = 120_000)]
    public async Task LastSecret_ThatExpiresWhileTheServerRuns_GetsAWarningThen()
    {
        var clock = new TestClock();
        var end = clock.GetUtcNow().AddDays(30);
        using var store = Open(Acme.Replace("}]}", $", expires: {end:yyyy-MM-dd'T'HH:mm}Z}}]}}", StringComparison.Ordinal), clock);
        Assert.DoesNotContain(_log.Messages, line => line.Level == LogLevel.Warning);

        clock.AdjustTime(end);
        clock.Advance(TimeSpan.FromSeconds(1));

        await _log.WaitForAsync("The last secret of acme expired", TimeSpan.FromSeconds(60));
    }

    [Fact(Timeout = 120_000)]
    public async Task Secret_ThatWasAddedJustNow_IsAdmittedWithoutWaitingForTheNextReading()
    {
        using var store = Open("", new TestClock());
        File.Move(_folder.Write("new", Acme), _folder.File("customers.yaml"), overwrite: true);

        Assert.Equal("acme", (await store.VerifyAsync(_secret, TestContext.Current.CancellationToken)).Token?.Customer);
    }

    [Fact(Timeout = 120_000)]
    public async Task Document_ThatCannotBeRead_DeletesNoRecord_AndAWrongCredentialAdmitsNobody()
    {
        var clock = new TestClock();
        using var store = Open(Acme + Globex, clock);

        Replace("kind: [", clock);
        await Eventually.TrueAsync(() => store.FileError is not null);
        Assert.Equal(2, store.List.All.Count);
        await _log.WaitForAsync("keep their previous values: line ", TimeSpan.FromSeconds(60));

        Replace(Acme.Replace("sha256", "sha", StringComparison.Ordinal), clock);
        await _log.WaitForAsync("line 1, customer acme", TimeSpan.FromSeconds(60));
        Assert.Empty(Assert.Single(store.List.All).Credentials);
    }

    [Fact(Timeout = 120_000)]
    public async Task File_ThatIsRemoved_AdmitsNobodyAfterAWhile()
    {
        var clock = new TestClock();
        using var store = Open(Acme, clock);

        File.Delete(_folder.File("customers.yaml"));
        clock.Advance(2 * TokenKeys.RefreshInterval);
        await clock.WhenTimerAsync(typeof(ListFile));
        Assert.Single(store.List.All);
        clock.Advance(TimeSpan.FromSeconds(5));

        await Eventually.TrueAsync(() => store is { List.All.Count: 0, FileError: null });
    }

    [Theory(Timeout = 120_000)]
    [InlineData("", 3)]
    [InlineData("\n", 3)]
    [InlineData("# the first half", 0)]
    public async Task File_ThatIsBeingWritten_DisconnectsNobody(string half, int secondsAgo)
    {
        var clock = new TestClock();
        using var store = Open(Acme, clock);
        var sizes = new List<int>();
        store.Changed += () => sizes.Add(store.List.All.Count);

        File.SetLastWriteTimeUtc(_folder.Write("half", half), clock.GetUtcNow().UtcDateTime.AddSeconds(-secondsAgo));
        File.Move(_folder.File("half"), _folder.File("customers.yaml"), overwrite: true);
        var asking = store.VerifyAsync(CustomerSecret.Create(), TestContext.Current.CancellationToken).AsTask();
        Assert.Equal(RereadDelay, await clock.WhenTimerAsync(typeof(ListFile)));
        _folder.Write("customers.yaml", Acme + Globex);
        clock.Advance(RereadDelay);

        await asking;
        Assert.Equal([2], sizes);
    }

    private void Replace(string text, TestClock clock)
    {
        File.Move(_folder.Write("new", text), _folder.File("customers.yaml"), overwrite: true);
        clock.Advance(TokenKeys.RefreshInterval);
    }

    private CustomerStore Open(string text, TimeProvider time)
    {
        var store = new CustomerStore(new() { CustomersFile = _folder.Write("customers.yaml", text), ReadDocuments = YamlDocuments.Read }, time, _log);
        store.Start();
        return store;
    }

    private Task<TestServer> StartAsync(string text) => TestServer.StartAsync(
        o => (o.Upstream.Auth.CustomersFile, o.Upstream.Auth.ReadDocuments) = (_folder.Write("customers.yaml", text), YamlDocuments.Read));
}
