using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Pico.Tests.Codebase;

/// <summary>Keeps the arrows between the rooms true: which project may reference which, and which folder of the server or the operator which other.</summary>
public sealed partial class ArrowsTests
{
    private static readonly Dictionary<string, string[]> Allowed = new()
    {
        ["Pico.Tunnel"] = ["Pico.Core"],
        ["Pico.Gossip"] = ["Pico.Core"],
        ["Pico.Core"] = [],
        ["Pico.Options"] = ["Pico.Core"],
        ["Pico.Configuration"] = ["Pico.Core", "Pico.Options"],
        ["Pico.Resilience"] = [],
        ["Pico.Model"] = ["Pico.Core"],
        ["Pico.Kubernetes"] = ["Pico.Core", "Pico.Model", "Pico.Options", "Pico.Resilience"],
        ["Pico.Server"] = ["Pico.Core", "Pico.Gossip", "Pico.Model", "Pico.Options", "Pico.Resilience", "Pico.Tunnel"],
        ["Pico.Agent"] = ["Pico.Core", "Pico.Options", "Pico.Tunnel"],
        ["Pico.AspNetCore"] = ["Pico.Agent"],
        ["Pico.AgentCommands"] = ["Pico.Agent", "Pico.Configuration"],
        ["Pico.AgentCli"] = ["Pico.AgentCommands"],
        ["Pico.WindowsCli"] = ["Pico.AgentCommands"],
        ["Pico.Cli"] = ["Pico.AgentCommands", "Pico.Kubernetes", "Pico.Server"],
    };

    // Each uses only what is to its right.
    private static readonly string[] ServerRooms =
        ["Hosting", "Admin", "Tcp", "Relays", "Proxy", "Cluster", "Observing", "Tunnels", "Upstreams", "Auth", "Tls", "Limits", "Node", "Errors"];

    // Each uses only those after it. The first is the project's own folder.
    private static readonly string[] OperatorFolders =
    [
        "", "Controller", "Customers", "WorkloadClusters", "RemoteEndpoints", "Auditing", "Endpoints", "Endpoints/ServiceAgents", "Endpoints/Sidecars",
        "Injector/Webhook", "Injector", "Injector/Certificates", "Cache", "Cache/Servers", "Discovery", "AgentPods", "Observing", "Settings", "Watching",
        "Resources/Client", "Resources",
    ];

    [Fact]
    public void Projects_ReferenceOnlyWhatTheirRoomMayKnow()
    {
        var projects = Directory.GetFiles(Path.Combine(Repository.Root, "src"), "*.csproj", SearchOption.AllDirectories);
        var found = projects.ToDictionary(
            p => Path.GetFileNameWithoutExtension(p),
            p => XDocument.Load(p).Descendants("ProjectReference")
                .Select(r => Path.GetFileNameWithoutExtension(r.Attribute("Include")!.Value))
                .Order(StringComparer.Ordinal)
                .ToArray());

        Assert.Equivalent(Allowed, found, strict: true);
    }

    // The extension methods of Pico.AspNetCore are in the namespaces of the types that they extend, as in ASP.NET Core itself.
    [Fact]
    public void Namespaces_FollowTheirFolders() => Assert.Empty(
        from project in Allowed.Keys
        from file in FolderUses.ReadProject(project)
        let expected = Path.Join(project, Path.GetDirectoryName(file.Key)).Replace('/', '.')
        where file.Value.Contains("namespace Pico", StringComparison.Ordinal) && !file.Value.Contains($"namespace {expected};", StringComparison.Ordinal)
        select $"{project}/{file.Key}");

    [Fact]
    public void RoomsOfTheServer_UseOnlyThoseBelowThem()
    {
        var server = Path.Combine(Repository.Root, "src", "Pico.Server");
        Assert.Equal(ServerRooms.Order(), Directory.GetDirectories(server).Select(Path.GetFileName).Except(["bin", "obj"]).Order());

        var against =
            from room in ServerRooms
            from file in Directory.GetFiles(Path.Combine(server, room), "*.cs", SearchOption.AllDirectories)
            from use in UsedRoom().Matches(File.ReadAllText(file))
            let used = use.Groups["room"].Value
            where Array.IndexOf(ServerRooms, used) < Array.IndexOf(ServerRooms, room)
            select $"{Path.GetRelativePath(server, file)} uses {used}, which is above {room}";

        Assert.Empty(against);
    }

    [Fact]
    public void SourcesOfTheCatalog_AreNamedOnlyInAuthAndHosting() => Assert.Empty(FindSourceUses(FolderUses.ReadProject("Pico.Server")));

    [Theory]
    [InlineData("internal sealed class Page(CustomerStore customers);", "CustomerStore")]
    [InlineData("var item = gates.Clusters.FindItem(id);", "gates.Clusters")]
    [InlineData("var claim = catalog.ClaimSource.Find(id);", "ClaimSource")]
    public void FileOfAnotherRoom_ThatAsksASourceOfTheCatalog_IsFound(string code, string source) =>
        Assert.Contains($"Admin/Page.cs names {source}", FindSourceUses(new() { ["Admin/Page.cs"] = code }));

    [Fact]
    public void ClaimsOnAnId_AreRankedOnce()
    {
        var files = FolderUses.ReadProject("Pico.Server");

        Assert.Equal(["Auth/Catalog/EndpointDeclaration.cs"], Naming("OwnershipRule.Rank("));
        Assert.Equal(["Auth/Catalog/EndpointCatalog.cs"], Naming(".FindItem("));
        Assert.Equal(["Auth/Catalog/EndpointCatalog.cs"], Naming("List.FindClaim("));

        IEnumerable<string> Naming(string call) => files.Where(file => file.Value.Contains(call, StringComparison.Ordinal)).Select(file => file.Key).Order();
    }

    [Fact]
    public void FoldersOfTheOperator_UseOnlyThoseBelowThem()
    {
        var files = FolderUses.ReadProject("Pico.Kubernetes");

        Assert.Equal(OperatorFolders.Order(), files.Keys.Select(Path.GetDirectoryName).Distinct().Order());
        Assert.Empty(FolderUses.FindBackward(files, OperatorFolders));
    }

    [Theory]
    [InlineData("using Pico.Kubernetes.Injector;", "PodInjector", "PodInjector of Injector/PodInjector.cs")]
    [InlineData("", "Injector.PodInjector", "PodInjector of Injector/PodInjector.cs")]
    [InlineData("using Pico.Kubernetes.Settings;", "AgentTemplate", "AgentTemplate of Settings/AgentTemplate.cs")]
    [InlineData("", "PicoController", "PicoController of PicoController.cs")]
    public void FolderOfTheOperator_ThatUsesOneAboveIt_IsFound(string import, string type, string used)
    {
        var files = FolderUses.ReadProject("Pico.Kubernetes");
        files["Resources/Cycle.cs"] = $"{import}\nnamespace Pico.Kubernetes.Resources;\ninternal sealed record Cycle({type} Above);";

        Assert.Contains($"Resources/Cycle.cs uses {used}", FolderUses.FindBackward(files, OperatorFolders));
    }

    private static IEnumerable<string> FindSourceUses(Dictionary<string, string> files) =>
        from file in files
        where file.Key.Split('/')[0] is not ("Auth" or "Hosting")
        from use in CatalogSource().Matches(file.Value)
        select $"{file.Key} names {use.Value}";

    // The sources' types, and the members through which a file could reach them without naming a type.
    [GeneratedRegex(
        @"\b(CustomerStore|CustomerList|WorkloadClusterStore|IEndpointClaims|IIdRegistry|I?(Claim|Customer|WorkloadCluster)Source"
        + @"|([gG]ates|Issuers)\.(Customers|Clusters)|FindClaim|FindItem)\b")]
    private static partial Regex CatalogSource();

    // Namespaces that are not needed do not compile, so each of these is a use.
    [GeneratedRegex(@"Pico\.Server\.(?<room>[A-Z]\w*)")]
    private static partial Regex UsedRoom();
}
