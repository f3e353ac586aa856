using Pico.Server.Admin.Api;

namespace Pico.Tests.Server.Admin.Api;

public sealed class LabelFilterTests
{
    private static readonly Dictionary<string, string> Labels = new() { ["tier"] = "gold", ["example.com/pilot"] = "" };

    [Theory]
    [InlineData(null, true)]
    [InlineData("tier=gold", true)]
    [InlineData("tier == gold, example.com/pilot, !trial, region!=eu", true)]
    [InlineData("example.com/pilot=", true)]
    [InlineData("tier=Gold", false)]
    [InlineData("tier!=gold", false)]
    [InlineData("tier=gold,region", false)]
    [InlineData("!tier", false)]
    public void Selector_SelectsAsKubectlDoes(string? selector, bool isSelected) => Assert.Equal(isSelected, new LabelFilter(selector).Matches(Labels));

    [Theory]
    [InlineData("tier in (gold)")]
    [InlineData("=gold")]
    [InlineData("tier=gold,")]
    [InlineData("!tier=gold")]
    [InlineData("a=b!=c")]
    public void Selector_ThatIsNone_IsRefusedWithTheForms(string selector) =>
        Assert.Contains("KEY=VALUE", Assert.Throws<QueryException>(() => new LabelFilter(selector)).Message, StringComparison.Ordinal);
}
