using System.Text;
using Pico.Configuration.Loading;
using Pico.Core.Customers;
using Pico.Model.Customers;

namespace Pico.Tests.Model.Customers;

/// <summary>What a record may say, and what a mistake in it does.</summary>
public sealed class CustomerRulesTests(ITestOutputHelper output)
{
    private const string Hash = "9f2c000000000000000000000000000000000000000000000000000000000001";
    private const string Head = "apiVersion: pico.dev/v1alpha1\nkind: PicoCustomer\n";

    [Fact]
    public void Secret_IsRandom_AndItsHashIsThatOfSha256sum()
    {
        Assert.Matches("^pico_secret_[0-9a-f]{64}$", CustomerSecret.Create());
        Assert.NotEqual(CustomerSecret.Create(), CustomerSecret.Create());
        Assert.Equal("ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad", CustomerSecret.Hash("abc"));
    }

    [Fact]
    public void Entry_WithAccessClients_IsInvalid()
    {
        var record = Read($"credentials: [{{sha256: {Hash}}}]\nendpoints: [{{name: db, access: {{clients: [jobs/sync]}}}}]");

        Assert.EndsWith("list the ServiceAccounts in spec.clients instead", Assert.Single(record.Problems), StringComparison.Ordinal);
        Assert.Equal(["acme-db"], record.WrongIds);
    }

    [Fact]
    public void Record_WithEveryField_IsRead()
    {
        var record = Read($$$"""
            credentials: [{sha256: {{{Hash.ToUpperInvariant()}}}, expires: 2027-01-31T19:00:00+01:00}]
            endpoints:
              - {name: db, protocol: TCP, port: 5432, from: [{podSelector: {}}], access: {networks: [10.0.0.0/8]}}
              - {name: web, port: 80, public: Yes, hostHeader: intranet, sessionPersistence: {type: Cookie}, maxStreams: 5}
              - {name: 2}
            suspended: true
            """);

        Assert.Empty(record.Problems);
        Assert.True(record.IsSuspended);
        Assert.Equal([new(Hash, new DateTimeOffset(2027, 1, 31, 18, 0, 0, TimeSpan.Zero))], record.Credentials);
        Assert.Equal(
            ["acme-db TCP 5432 False access=10.0.0.0/8", "acme-web HTTP 80 True host=intranet&session=cookie&max-streams=5", "acme-2   False "],
            record.Endpoints.Select(e => $"{e.Id} {e.Protocol} {e.Port} {e.IsPublic} {e.Policy}"));
    }

    [Theory]
    [InlineData("jobs")]
    [InlineData("Jobs/sync")]
    [InlineData("'*/*'")]
    [InlineData("jobs/sync-*")]
    [InlineData("jobs/")]
    [InlineData("jobs/a/b")]
    [InlineData("'jobs/a,jobs/b'")]
    [InlineData("'system:serviceaccount:jobs:sync'")]
    [InlineData("{namespace: jobs}")]
    [InlineData("null")]
    public void Client_WithAMistake_IsNamedAndLeftOut_AndHarmsNothingElse(string item)
    {
        var record = Read($"{{credentials: [{{sha256: {Hash}}}], endpoints: [{{name: db}}], clients: [etl/*, {item}, jobs/acme.sync]}}");

        Assert.Matches(@"^spec.clients\[1\] is .*: expected NAMESPACE/SERVICEACCOUNT", Assert.Single(record.Problems));
        Assert.Equal(["etl/*", "jobs/acme.sync"], record.Clients);
        Assert.Equal((false, false, 1, 1), (record.IsSuspended, record.HasUnknownIds, record.Credentials.Count, record.Endpoints.Count));
    }

    [Theory]
    [InlineData("jobs/sync", true)]
    [InlineData("etl/anybody", true)]
    [InlineData("jobs/sync-2", false)]
    [InlineData("etl-2/sync", false)]
    [InlineData("my-etl/sync", false)]
    public void Clients_AdmitWholeNamesOnly(string account, bool isAdmitted) =>
        Assert.Equal(isAdmitted, CustomerClients.Admit(["jobs/sync", "etl/*"], account));

    [Fact]
    public void Digest_DiffersWithTheClients() =>
        Assert.NotEqual(new CustomerList([Read("clients: [jobs/a]")]).Digest, new CustomerList([Read("clients: [jobs/b]")]).Digest);

    [Theory]
    [InlineData("{name: my-db}", "name is \"my-db\": expected lowercase letters and digits, without hyphens")]
    [InlineData("{name: Db}", "name is \"Db\"")]
    [InlineData("{port: 80}", "name is missing")]
    [InlineData("{name: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}", "is limited to 63 characters")]
    [InlineData("{name: good}", "is a duplicate")]
    [InlineData("{name: db, port: 0}", "port is 0: expected a number from 1 to 65535")]
    [InlineData("{name: db, protocol: tcp}", "protocol is \"tcp\": expected one of HTTP")]
    [InlineData("{name: db, public: perhaps}", "expected true or false")]
    [InlineData("{name: db, acess: {token: true}}", "acess is unknown")]
    [InlineData("{name: db, access: }", "access has no rules")]
    [InlineData("{name: db, access: {tokn: true}}", "access.tokn is unknown")]
    [InlineData("{name: db, protocol: TCP, hostHeader: x}", "omit it when the protocol is TCP")]
    [InlineData("{name: db, hostHeader: local}", "only the agent can resolve")]
    [InlineData("{name: db, sessionPersistence: cookie}", "expected an object")]
    [InlineData("{name: db, from: [{podSelector: {}}]}", "set 'port', or remove 'from'")]
    [InlineData("db", "expected an object")]
    public void Entry_WithAMistake_IsNamedAndLeftOut(string entry, string problem)
    {
        var record = Read($"endpoints: [{{name: good}}, {entry}]");

        Assert.StartsWith("spec.endpoints[1]", Assert.Single(record.Problems), StringComparison.Ordinal);
        Assert.Contains(problem, record.Problems[0], StringComparison.Ordinal);
        Assert.Equal("acme-good", Assert.Single(record.Endpoints).Id);
    }

    [Theory]
    [InlineData("{sha256: 9f2c}", "64 hexadecimal digits")]
    [InlineData("{sha256: pico_secret_" + Hash + "}", "(secret)")]
    [InlineData("{sha256: " + Hash + ", expires: 2027-01-31}", "expected a date and time with a time zone")]
    [InlineData("{sha256: " + Hash + ", expires: 2027-01-31T18:00:00}", "expected a date and time with a time zone")]
    [InlineData("{sha256: " + Hash + ", expire: 2027-01-31T18:00:00Z}", "expire is unknown")]
    public void Credential_WithAMistake_AdmitsNobody_AndNoSecretIsRepeated(string credential, string problem)
    {
        var record = Read($"credentials: [{credential}]");

        Assert.Contains(problem, Assert.Single(record.Problems), StringComparison.Ordinal);
        Assert.DoesNotContain(Hash[..16], record.Problems[0], StringComparison.Ordinal);
        Assert.Empty(record.Credentials);
    }

    [Theory]
    [InlineData("suspended: perhaps")]
    [InlineData("suspend: true")]
    public void Suspension_ThatIsInDoubt_Holds(string spec) => Assert.True(Read(spec) is { IsSuspended: true, Problems.Count: 1 });

    [Fact]
    public void Hash_InTwoRecords_IsAProblemOfBoth()
    {
        var acme = Read($"credentials: [{{sha256: {Hash}}}]");
        var list = new CustomerList([acme, acme with { Name = "globex" }]);

        Assert.Contains("with customer globex", Assert.Single(list.ProblemsOf(acme)), StringComparison.Ordinal);
        Assert.Contains("with customer acme", Assert.Single(list.ProblemsOf(list.Find("globex")!)), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "")]
    [InlineData("# nobody yet\n---\n---\n", "")]
    [InlineData(Head + "metadata: {name: a}\nspec: {}\n---\n" + Head + "metadata: {name: b, uid: x}\nspec: {}\nstatus: {}", "a b")]
    [InlineData("kind: List\nitems:\n- {apiVersion: pico.dev/v1alpha1, kind: PicoCustomer, metadata: {name: a}, spec: {}}", "a")]
    public void File_AsKubectlTakesOrPrintsIt_IsRead(string text, string names) =>
        Assert.Equal(names, string.Join(' ', CustomerDocuments.Read(YamlDocuments.Read(text)).Select(record => record.Name).Order()));

    [Theory]
    [InlineData("name: acme", "line 1: expected a document with apiVersion")]
    [InlineData(Head + "metadata: {name: Acme}\nspec: {}", "metadata.name is \"Acme\"")]
    [InlineData(Head + "metadata: {name: a}", "spec is missing")]
    [InlineData(Head + "metadata: {name: a}\nspec: {}\nsuspended: true", "suspended is not a top-level field")]
    [InlineData(Head + "metadata: {name: a}\nspec: {}\n---\n" + Head + "metadata: {name: a}\nspec: {}", "line 6, customer a: the customer is defined twice")]
    [InlineData(Head + "metadata: {name: a}\nspec: {}\n" + Head + "metadata: {name: b}\nspec: {}", "separate documents with a --- line")]
    [InlineData(Head + "metadata:\n\tname: a", "line 4: found a tab")]
    [InlineData(Head + "metadata: {name: a\n", "line ")]
    [InlineData("a: &x 1\nb: *y", "line 2: this alias")]
    [InlineData("---\n\0---\nname: a", "line 2: found a NUL byte")]
    [InlineData("[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]", "nested too deeply")]
    public void File_WithAMistake_IsRefusedWithItsPlace(string text, string problem) =>
        Assert.Contains(problem, Assert.Throws<FormatException>(() => CustomerDocuments.Read(YamlDocuments.Read(text))).Message, StringComparison.Ordinal);

    [Fact]
    public void File_OfTenThousandRecords_IsReadWhole_AndAMistakeAtItsEndHasItsLine()
    {
        var text = new StringBuilder();
        for (var i = 0; i < 10_000; i++)
            text.Append($"---\n{Head}metadata:\n  name: c{i}\nspec:\n  credentials:\n    - sha256: {i:x64}\n  endpoints:\n    - name: db\n      port: 5432\n");
        var began = PacedClock.Shared.GetTimestamp();

        var list = new CustomerList(CustomerDocuments.Read(YamlDocuments.Read(text.ToString())));

        output.WriteLine($"{PacedClock.Shared.GetElapsedTime(began).TotalMilliseconds:F0} ms");
        Assert.Equal(10_000, list.All.Count);
        Assert.Equal("c9999", list.FindClaim("C9999-DB")?.Customer.Name);
        Assert.Equal("c9", Assert.Single(list.HoldersOf($"{9:x64}")).Name);
        Assert.StartsWith("line 110001: found a tab", YamlDocuments.Read($"{text}\tx: 1")[^1].Mistake, StringComparison.Ordinal);
    }

    private static Customer Read(string spec) => CustomerRules.Read("acme", YamlDocuments.Read(spec)[0].Value);
}
