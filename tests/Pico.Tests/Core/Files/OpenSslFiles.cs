using System.Text.Json.Nodes;
using Pico.Server.Auth.Minting;
using Pico.TestSupport.Programs;

namespace Pico.Tests.Core.Files;

/// <summary>Keys and certificates as <c>openssl</c> writes them, and what happens to them on their way.</summary>
public sealed class OpenSslFiles : IAsyncLifetime
{
    private const string Script = """
        openssl ecparam -genkey -name prime256v1 -out sec1-parameters.key
        openssl ecparam -genkey -name prime256v1 -noout -out sec1.key
        openssl genrsa -traditional -out rsa.key 2048
        openssl genrsa -out rsa2.key 2048
        openssl genpkey -algorithm ed25519 -out ed.key
        for k in sec1 sec1-parameters rsa rsa2; do openssl pkey -in $k.key -pubout -out $k.pub; done
        openssl req -x509 -key rsa.key -subj /CN=ca -out ca.pem
        openssl req -x509 -key sec1.key -subj /CN=server -CA ca.pem -CAkey rsa.key -out server.pem
        openssl req -x509 -key ed.key -subj /CN=ed -out ed.pem
        openssl pkey -in sec1.key -aes128 -passout pass:test -out encrypted.key
        openssl ec -in sec1.key -aes128 -passout pass:test -out encrypted-old.key
        openssl pkey -in sec1.key -outform DER -out key.der
        openssl pkey -in sec1.key -pubout -outform DER -out public.der
        openssl x509 -in ca.pem -outform DER -out ca.der
        openssl pkcs12 -export -in server.pem -inkey sec1.key -passout pass: -out server.pfx
        openssl base64 -in sec1.pub -out pem.base64
        openssl base64 -in public.der -out der.base64
        echo "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIA$(openssl rand -hex 21) me" > ssh.pub
        cat server.pem ca.pem > chain.pem
        cat ca.pem server.pem > reversed.pem
        cat sec1-parameters.key sec1.key > two.key
        sed '$d' chain.pem > chain-cut.pem
        cat sec1.pub rsa.pub > two.pub
        sed '$d' two.pub > cut.pub
        sed '1s/^/#/' two.pub > revoked.pub
        echo "JWT_PUBLIC_KEY=$(cat der.base64)" > public.env
        sed '4d' two.pub > first-cut.pub
        sed '5d' two.pub > headless.pub
        sed '7s/^./!/' two.pub > damaged.pub
        sed '7d' two.pub > short.pub
        printf %s "$(cat sec1.pub)" | cat - rsa.pub > two-joined.pub
        cat rsa2.pub two-joined.pub > three-joined.pub
        """;

    internal TempFolder Folder { get; } = new();

    public async ValueTask InitializeAsync()
    {
        (await new Command(new("sh", "dash"), "-ec", Script) { WorkingDirectory = Folder.Path, Timeout = PacedClock.RealPatience }.RunAsync()).Succeeded();

        Folder.Write("single.json", Jwk("rsa.key"));
        Folder.Write("same-kid.json", $$"""{"keys":[{{Jwk("rsa2.key")}},{{Jwk("rsa.key")}}]}""");
        Folder.Write("ps256.json", $$"""{"keys":[{"alg":"PS256",{{Jwk("rsa.key")[1..]}}]}""");
        Folder.Write("x5c.json", $$"""{"keys":[{"kty":"RSA","kid":"k1","x5c":["{{Convert.ToBase64String(File.ReadAllBytes(Folder.File("ca.der")))}}"]}]}""");
        Folder.Write("comma.json", $"{{\"keys\":[\n{Jwk("rsa.key")},\n]}}");
        Folder.Write("discovery.json", """{"issuer":"https://issuer.example","jwks_uri":"https://issuer.example/jwks"}""");
    }

    public ValueTask DisposeAsync()
    {
        Folder.Dispose();
        return ValueTask.CompletedTask;
    }

    private string Jwk(string file)
    {
        using var key = SigningKey.Parse(File.ReadAllBytes(Folder.File(file)));
        return JsonNode.Parse(key.Jwks("k1")!)!["keys"]![0]!.ToJsonString();
    }
}
