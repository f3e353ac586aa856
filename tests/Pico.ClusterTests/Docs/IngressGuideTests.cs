using System.Net;
using System.Net.Sockets;
using System.Net.WebSockets;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Pico.ClusterTests.Fixtures;
using Pico.IntegrationTests.Docs;

namespace Pico.ClusterTests.Docs;

/// <summary>The commands for an Ingress work as they are written. A real Traefik runs on this machine, which needs a route to the pods.</summary>
[Collection(nameof(Alone))]
[RunsLast(3)]
public sealed class IngressGuideTests(PicoRelease pico)
{
    private const string Guide = "docs/publish.md#use-an-ingress-or-gateway";
    private const string SmallValues = "server.replicas=1,controller.replicas=1";

    /// <summary>Not the guide's name, because the cluster may have a Traefik of its own.</summary>
    private const string IngressClass = "pico-test-traefik";

    /// <summary>Longer than Traefik's default read timeout of 60 s.</summary>
    private const int UploadSeconds = 65;

    /// <summary>Responds with the client's scheme and address, and the body's length. Echoes on WebSockets.</summary>
    private const string Application = """
        const web = require('http').createServer((request, response) => {
          const { 'x-forwarded-proto': scheme, 'x-forwarded-for': clients = '' } = request.headers;
          let length = 0;
          request.on('data', data => length += data.length).on('end', () => response.end(`${scheme} ${clients.split(',')[0]} ${length}`));
        }).listen(8080);
        new (require('ws').Server)({ server: web }).on('connection', socket => socket.on('message', data => socket.send(data)).on('error', () => {}));
        """;

    private static readonly Tool Traefik = new(Path.Combine(Repository.Root, "artifacts", "tools", "traefik", "bin", "traefik"), "traefik");
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    private readonly int _port = Ports.Free();

    /// <summary>The tasks that the guide requires first.</summary>
    private static IEnumerable<DocumentedCommand> Requirements =>
    [
        new(Guide, 0, "export no_proxy='*'"),
        .. Terminal.ToWorkingDirectory,
        new(Guide, 0, $"echo --set {SmallValues} >> servers.args"),
        .. Remote.Page.ClientKeyCommands,
        .. Remote.Page.TestTokenCommands,
    ];

    [Fact]
    public Task Guide_WithTraefik_OpensOnlyTheListedEndpoint_ToRequestsWebSocketsAndLongUploads() => PublishAsync(isLastRelease: false);

    [Fact]
    public Task Installation_OfTheLastRelease_UpgradesWithTheSameValues_AndLosesNoRequest() => PublishAsync(isLastRelease: true);

    private async Task PublishAsync(bool isLastRelease)
    {
        if (!Traefik.IsInstalled)
            throw Tool.Lacking("Traefik is not installed: tests/tools cluster");
        var kubectl = await pico.ClusterWithoutItAsync();
        try
        {
            await (isLastRelease ? pico.InstallReleasedAsync(SmallValues) : pico.InstallAsync(SmallValues));
            await using var shop = await TestNamespace.CreateAsync(pico);
            await DeployAsync(shop);
            await using var traefik = StartTraefik(kubectl);
            using var folder = new TempFolder();
            await using var terminal = await OpenTerminalAsync(kubectl, isLastRelease ? [await GuideUpgrade.UseLastReleaseAsync(folder)] : []);

            await FollowGuideAsync(terminal, traefik);
            // Publishing has replaced the server. The old one would end the upload with its grace period.
            await traefik.WaitUntilAsync("the old server is gone", async _ => (await kubectl.ListAsync(PicoRelease.Namespace, PicoRelease.ServerPods)).Count() == 1);
            await (isLastRelease ? GuideUpgrade.AssertLosslessAsync(pico, Guide, servers: 1, terminal.RunAsync) : UseLongConnectionsAsync(kubectl));
        }
        finally
        {
            await pico.ClusterWithoutItAsync();
            await kubectl.TryAsync(
                "delete", $"ingressclass/{IngressClass}", "secret/ingress-tls", "secret/pico-clients", "secret/pico-test",
                "--namespace", PicoRelease.Namespace, "--ignore-not-found");
        }
    }

    private static Task DeployAsync(TestNamespace shop) => shop.ApplyAsync($$"""
        apiVersion: networking.k8s.io/v1
        kind: IngressClass
        metadata: {name: {{IngressClass}} }
        spec: {controller: traefik.io/ingress-controller}
        ---
        apiVersion: v1
        kind: Pod
        metadata:
          name: web
          annotations: {pico.dev/endpoints: "orders/8080,shipping/8080"}
        spec:
          terminationGracePeriodSeconds: 1
          containers:
            - name: web
              image: {{Images.Clients}}
              imagePullPolicy: IfNotPresent
              workingDir: /peers
              command: [/bin/node, --eval, {{JsonSerializer.Serialize(Application)}}]
        """);

    /// <summary>The address from which this machine, and so Traefik, reaches the servers.</summary>
    private static async Task<IPAddress> FindOwnAddressAsync(Kubectl kubectl)
    {
        var server = (await kubectl.ListAsync(PicoRelease.Namespace, PicoRelease.ServerPods)).First(PicoRelease.IsReady);
        var address = IPAddress.Parse((string)server["status"]!["podIP"]!);
        using var deadline = Deadline.After(TimeSpan.FromSeconds(10));
        using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(address, 8000, deadline.Token);
            return ((IPEndPoint)socket.LocalEndPoint!).Address;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            throw Tool.Lacking($"Traefik needs a route to the cluster's pods, but {address} is unreachable: {e.Message}");
        }
    }

    private BackgroundProcess StartTraefik(Kubectl kubectl) => BackgroundProcess.Start(
        Traefik.Require(),
        [
            "--global.checkNewVersion=false", "--global.sendAnonymousUsage=false", "--accessLog",
            $"--providers.kubernetesIngress.ingressClass={IngressClass}", $"--providers.kubernetesIngress.namespaces={PicoRelease.Namespace}",
            $"--entryPoints.websecure.address=127.0.0.1:{_port}",
            ManualPage.Read(Guide).Single(line => line.StartsWith("--entryPoints.", StringComparison.Ordinal)),
        ],
        // With KUBERNETES_SERVICE_HOST, as on a CI runner in a pod, Traefik would ignore KUBECONFIG.
        new Dictionary<string, string>(kubectl.Environment) { ["NO_PROXY"] = "*", ["KUBERNETES_SERVICE_HOST"] = "" });

    private async Task<Terminal> OpenTerminalAsync(Kubectl kubectl, (string Shown, string Here)[] standIns) => await Terminal.OpenAsync(
        pico,
        [
            ("10.42.0.0/16", $"{await FindOwnAddressAsync(kubectl)}"),
            ("className: traefik", $"className: {IngressClass}"),
            ("$INGRESS", $"127.0.0.1:{_port}"),
            .. standIns,
        ]);

    private static async Task FollowGuideAsync(Terminal terminal, BackgroundProcess traefik)
    {
        foreach (var command in Requirements)
            await terminal.RunAsync(command);
        await terminal.SaveFilesAsync(Guide);
        var commands = DocumentedCommand.Of(Guide);
        var firstRequest = commands.FindIndex(command => command.Shown.Count > 0);
        foreach (var command in commands[..firstRequest])
            await terminal.RunAsync(command);

        var attempt = commands[firstRequest] with { Text = $"{commands[firstRequest].Text} || true" };
        await traefik.WaitUntilAsync("Traefik has loaded the Ingress", async _ => await terminal.RunAsync(attempt) == "200\n");
        var statuses = new List<string>();
        foreach (var command in commands[firstRequest..])
        {
            var output = await terminal.RunAsync(command);
            if (command.Shown.Count > 0)
                statuses.Add(output.Trim());
        }

        Assert.Equal(["200", "401", "401", "200"], statuses);
        Assert.Equal(commands.SelectMany(command => command.Shown), statuses);
    }

    /// <summary>The WebSocket is idle during the upload, so both outlast Traefik's default timeout.</summary>
    private async Task UseLongConnectionsAsync(Kubectl kubectl)
    {
        var secret = await kubectl.FindAsync(PicoRelease.Namespace, "secret/ingress-tls");
        using var certificate = X509CertificateLoader.LoadCertificate(Convert.FromBase64String((string)secret!["data"]!["tls.crt"]!));
        var trust = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        trust.CustomTrustStore.Add(certificate);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false, SslOptions = { CertificateChainPolicy = trust } }) { Timeout = Patience };
        http.DefaultRequestHeaders.Host = "orders.example.com";
        using var deadline = Deadline.After(Patience);
        using var socket = new ClientWebSocket();
        await socket.ConnectAsync(new($"wss://127.0.0.1:{_port}/"), http, deadline.Token);

        using var upload = new SlowContent();
        using var response = await http.PostAsync($"https://127.0.0.1:{_port}/", upload, deadline.Token);
        Assert.Equal($"https 127.0.0.1 {UploadSeconds}", await response.Content.ReadAsStringAsync(deadline.Token));

        var echo = new byte[1];
        await socket.SendAsync("!"u8.ToArray().AsMemory(), WebSocketMessageType.Binary, endOfMessage: true, deadline.Token);
        await socket.ReceiveAsync(echo.AsMemory(), deadline.Token);
        Assert.Equal((byte)'!', echo[0]);
    }

    /// <summary>A body of one byte per second.</summary>
    private sealed class SlowContent : HttpContent
    {
        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
        {
            for (var second = 0; second < UploadSeconds; second++)
            {
                await stream.FlushAsync();
                await Task.Delay(TimeSpan.FromSeconds(1), TimeProvider.System);
                await stream.WriteAsync(new byte[1]);
            }
        }

        protected override bool TryComputeLength(out long length)
        {
            length = UploadSeconds;
            return true;
        }
    }
}
