namespace Pico.ClusterTests.Charts;

/// <summary>What the chart gives an application that signs customers up.</summary>
public sealed class SignUpChartTests
{
    [Theory]
    [InlineData(false, """["create","get","list","watch"]""")]
    [InlineData(true, """["create","get","list","watch","update","patch","delete"]""")]
    public async Task Role_CoversOnlyRecords_AndOnlyTheNamedAccounts(bool mayChange, string verbs)
    {
        var values = $"signUp: {{serviceAccounts: [{{name: portal, namespace: '123'}}], mayChange: {(mayChange ? "true" : "false")}}}";

        var rendering = Rendering.Parse((await Helm.TryAsync(values)).Succeeded().Text);

        var rule = Assert.Single(rendering.Get("Role", "pico-signup").Json["rules"]!.AsArray())!;
        Assert.Equal(("""["picocustomers"]""", verbs), (rule["resources"]!.ToJsonString(), rule["verbs"]!.ToJsonString()));
        var subject = Assert.Single(rendering.Get("RoleBinding", "pico-signup").Json["subjects"]!.AsArray())!;
        Assert.Equal(("portal", "123"), ((string?)subject["name"], (string?)subject["namespace"]));
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("signUp: null")] // as after helm upgrade --reuse-values
    public async Task Role_WithoutAccounts_IsNotThere(string values) =>
        Assert.DoesNotContain(Rendering.Parse((await Helm.TryAsync(values)).Succeeded().Text).Objects, o => o.Name == "pico-signup");
}
