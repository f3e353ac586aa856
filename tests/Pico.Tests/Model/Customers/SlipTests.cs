using System.Net;
using System.Text.RegularExpressions;
using Pico.Configuration.Loading;
using Pico.Core.Customers;
using Pico.Model.Customers;

namespace Pico.Tests.Model.Customers;

/// <summary>An edit that takes access away holds whatever slip comes with it. PICO_TEST_SEED makes another run.</summary>
public sealed class SlipTests
{
    private const int Rounds = 1500;

    private static readonly string[] Names = ["acme", "globex", "hooli", "initech"];
    private static readonly IPAddress[] Clients = [IPAddress.Parse("10.1.0.1"), IPAddress.Parse("192.0.2.1")];
    private static readonly DateTimeOffset Now = new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private static readonly Func<string, string>[] Narrowings =
    [
        record => record + "  suspended: true\n",
        record => record.Replace("spec:\n", "spec:\n  suspended: true\n", StringComparison.Ordinal),
        record => new Regex("    - sha256: .*\n").Replace(record, "", 1),
        record => new Regex("    - sha256: .*\n").Replace(record, "$0      expires: 2026-01-31T18:00Z\n", 1),
        record => Regex.Replace(record, "    - name: db\n(      .*\n)*", ""),
        record => record.Replace("public: true", "public: false", StringComparison.Ordinal),
        record => record.Replace("port: 5432\n", "port: 5432\n      access:\n        networks: [10.0.0.0/8]\n", StringComparison.Ordinal),
    ];

    // Each changes one line. None of them makes another right record, which nobody could tell from an intention.
    private static readonly Func<string, Random, string>[] Slips =
    [
        (line, random) => Regex.Replace(line, "[a-zA-Z0-9]+(?=:( |$))", key => key.Value.Remove(random.Next(key.Length), 1)),
        (line, _) => Regex.Replace(line, "(?<=: ).+", "$0!"),
        (line, _) => $"  {line}",
        (line, _) => Regex.Replace(line, "^  ", ""),
        (line, _) => Regex.Replace(line, "(?<=^ *)  (?=[a-z])", "- "),
        (line, _) => Regex.Replace(line, "(?<=^ *)- ", "  "),
        (line, _) => $"{line}\n{line}",
        (line, _) => $"{line}\n{Regex.Match(line, "^[ -]*").Value.Replace('-', ' ')}prot: 80",
        (line, _) => Regex.Replace(line, "(?<=: ).+", "[$0"),
        (line, _) => Regex.Replace(line, "(?<=: ).+", "\"$0"),
        (line, _) => $"\t{line}",
        (line, _) => $"{line}\0",
        (line, _) => Regex.Replace(line, "^(---|kind: .*|apiVersion: .*)$", ""),
        (line, _) => line == "---" ? "--" : line,
        (line, _) => $"---\n{line}",
    ];

    [Fact]
    public void Slip_InTheEditedRecordOrInAnother_NeverWidensAccess_AndCutsNoThirdCustomer()
    {
        var seed = TestSeed.Get(byDefault: 52);
        var random = new Random(seed);
        var before = Read(Names.Select(RecordOf), CustomerList.Empty).List;
        var judged = 0;
        for (var round = 0; round < Rounds; round++)
        {
            var (edited, slipped) = (random.Next(Names.Length), random.Next(Names.Length));
            slipped = round % 2 == 0 ? edited : slipped;
            var records = Names.Select(RecordOf).ToArray();
            records[edited] = Narrowings[random.Next(Narrowings.Length)](records[edited]);
            var intended = Grants(Read(records, before).List);
            var lines = records[slipped].TrimEnd('\n').Split('\n');
            var at = random.Next(lines.Length);
            lines[at] = Slips[random.Next(Slips.Length)](lines[at], random);
            records[slipped] = string.Join('\n', lines) + "\n";
            var file = Read(records, before);
            var parses = YamlDocuments.Read(records[slipped]).All(document => document.Mistake is null);
            if (slipped == edited && !parses)
                continue;

            judged++;
            var (granted, context) = (Grants(file.List), $"seed {seed}, round {round}:\n{string.Concat(records)}\n{file.Error}");
            Assert.True(granted.IsSubsetOf(intended), $"{granted.Except(intended).FirstOrDefault()} is granted; {context}");
            var lost = intended.Except(granted).Where(grant => grant.Customer != Names[slipped]);
            Assert.True(!lost.Any(), $"{lost.FirstOrDefault()} is lost; {context}");
            var isNamed = parses && YamlDocuments.Read(records[slipped]).All(document => CustomerDocuments.NameOf(document.Value) == Names[slipped]);
            Assert.True(!isNamed || Read(records, CustomerList.Empty).NamesAll, $"A server does not start; {context}");
        }

        Assert.InRange(judged, Rounds / 2, Rounds);
    }

    [Theory]
    [InlineData("---\n  suspended: true\n")]
    [InlineData("---\n      access: {token: true}\n  suspended: false\n")]
    [InlineData("apiVersion: pico.dev/v1alpha1\n")]
    [InlineData("status:\n  suspended: true\n")]
    [InlineData("  suspended: false\n  suspended: true\n")]
    [InlineData("---\napiVersion: pico.dev/v1alpha1\nkind: PicoCustomer\nmetadata: {name: acme}\nspec: {}\n")]
    public void Record_WhoseMeaningIsInDoubt_IsSuspended_AndItsIdsStayClosed(string appended)
    {
        var file = Read([RecordOf("acme"), appended], CustomerList.Empty);

        Assert.True(file is { NamesAll: true, Error: not null } && file.List.Find("acme")!.IsSuspended);
        Assert.True(file.List.FindClaim("ACME-db")?.IsClosed);
        Assert.False(file.List.FindClaim("acme-eu-db") is { IsClosed: true });
    }

    [Fact]
    public void Secret_ThatIsPastedIntoAnAccessRule_IsNotRepeated()
    {
        var secret = CustomerSecret.Create();

        var file = Read([RecordOf("acme"), $"      access: {{token: {secret}, networks: [{secret}]}}\n      origin: {secret}\n"], CustomerList.Empty);

        Assert.Equal(3, file.Mistakes.Count);
        Assert.DoesNotContain(secret[^32..], file.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void Digest_IsTheSame_ForAnyOrderLayoutOrLabels_AndDiffersForAccess()
    {
        var digest = Read(Names.Select(RecordOf), CustomerList.Empty).List.Digest;
        var laidOut = Names.Reverse().Select(name => RecordOf(name).Replace("5432", "\"5432\"", StringComparison.Ordinal))
            .Select(record => record.Replace("metadata:\n", "metadata:\n  labels: {tier: gold}\n", StringComparison.Ordinal).ReplaceLineEndings("\r\n"));

        var other = Read(laidOut, CustomerList.Empty);

        Assert.Equal((digest, null, "gold"), (other.List.Digest, other.Error, other.List.Find("acme")!.Labels["tier"]));
        Assert.All(Narrowings, narrow => Assert.NotEqual(digest, Read([narrow(RecordOf("acme")), .. Names[1..].Select(RecordOf)], CustomerList.Empty).List.Digest));
    }

    private static CustomersFile Read(IEnumerable<string> records, CustomerList known) => CustomerDocuments.Read(YamlDocuments.Read(string.Concat(records)), known);

    private static string RecordOf(string name) => $"""
        ---
        apiVersion: pico.dev/v1alpha1
        kind: PicoCustomer
        metadata:
          name: {name}
        spec:
          credentials:
            - sha256: {CustomerSecret.Hash($"{name} 1")}
            - sha256: {CustomerSecret.Hash($"{name} 2")}
          endpoints:
            - name: db
              protocol: TCP
              port: 5432
            - name: web
              public: true

        """;

    // What gets in: agents with a secret, and clients of an ID that the customer's agent or one with a JWT serves.
    private static HashSet<(string Customer, string What)> Grants(CustomerList list) =>
    [
        .. from record in list.All
           where !record.IsSuspended
           from credential in record.Credentials
           where !(credential.Expires <= Now) && list.HoldersOf(credential.Sha256).Count == 1
           from what in record.Endpoints.Select(entry => $"registers {entry.Id}{(entry.IsPublic ? " public" : "")}")
               .Concat(record.Endpoints.Select(entry => $"registers {entry.Id}")).Append("connects")
           select (record.Name, $"{credential.Fingerprint} {what}"),
        .. from name in Names
           from id in new[] { $"{name}-db", $"{name}-web" }
           from client in Clients
           where list.FindClaim(id) is not { IsClosed: true } && list.FindClaim(id)?.Entry!.Policy.Access.Admits(client) != false
           select (name, $"{client} reaches {id} by a JWT's agent"),
    ];
}
