namespace Pico.IntegrationTests.ClientProxy;

/// <summary>Real clients that have nothing but a proxy's URL or their one setting for it, through a node that relays.</summary>
[Slow]
public sealed class ProxySettingTests
{
    [Fact(Timeout = 900_000)]
    public async Task EachClient_ReachesHttpAndHttps_OfItsOwnCustomer()
    {
        foreach (var tool in new[] { ClientProxyGuideTests.Java, Tool.Git, new Tool("wget", "wget") })
            tool.Require();
        await using var network = await ClientProxyNetwork.StartAsync("acme", "globex");
        var (acme, _) = await network.AddCustomerAsync("acme");
        await network.AddCustomerAsync("globex");
        var token = await network.MintAsync("--endpoints acme-net");
        (await acme.RunAsync("""
            git init -q source && git -C source -c user.name=ann -c user.email=ann@example.com commit -q --allow-empty -m 'acme'
            git clone -q --bare source repository.git && git -C repository.git update-server-info
            """)).Succeeded();
        var trust = $"export REQUESTS_CA_BUNDLE={network.WikiTls.Certificate} GIT_SSL_CAINFO={network.WikiTls.Certificate}\n";
        var variables = trust + Guide.Script("Proxy variables");

        foreach (var scheme in (string[])["http", "https"])
        {
            var url = $"{scheme}://wiki.corp";
            var requests = $"{Tool.Python.Require()} -c 'import requests; print(requests.get(\"{url}\", timeout=60).text)'";
            Assert.Equal("acme", await network.OutputAsync($"{variables}unset http_proxy https_proxy\n{requests}", token));
            Assert.Equal("acme", await network.OutputAsync($"{variables}wget -nv -O - --ca-certificate {network.WikiTls.Certificate} {url}", token));
            var git = $"git clone -q {url}/repository.git {scheme} && git -C {scheme} log --format=%s";
            Assert.Equal("acme", await network.OutputAsync(variables + git, token));

            network.Vendor.Folder.Write("Wiki.java", Guide.Sample("Proxy/Wiki.java").Replace("https://wiki.corp", url, StringComparison.Ordinal));
            Assert.Equal("acme", await network.OutputAsync(ClientProxyGuideTests.TrustWikiInJava(network) + Guide.Script("Java"), token));
        }

        // One JVM serves both customers in turn, with the sample's class for each. A source file's first class is its program.
        network.Vendor.Folder.Write("Both.java", Guide.Sample("Proxy/Customer.java").Replace("class Customer", """
            class Both {
                public static void main(String[] tokens) throws Exception {
                    Customer acme = new Customer("acme-net", tokens[0]), globex = new Customer("globex-net", tokens[1]);
                    for (var url : new String[] { "http://wiki.corp", "https://wiki.corp" })
                        for (var customer : new Customer[] { acme, globex, acme })
                            try (var body = customer.open(URI.create(url).toURL()).getInputStream()) { body.transferTo(System.out); }
                }
            }

            class Customer
            """, StringComparison.Ordinal));
        var both = $"java -Djdk.http.auth.tunneling.disabledSchemes= Both.java $TOKEN {await network.MintAsync("--endpoints globex-net")}";
        Assert.Equal("acme globex acme acme globex acme", await network.OutputAsync(ClientProxyGuideTests.TrustWikiInJava(network) + both, token));
        Assert.DoesNotContain("eyJ", network.Log, StringComparison.Ordinal);
    }
}
