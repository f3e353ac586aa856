using Pico.AgentCommands.Installing;
using Pico.Core.Customers;

namespace Pico.Tests.AgentCommands.Installing;

/// <summary>What <c>install</c> remembers of the tokens that it has replaced.</summary>
public sealed class EarlierSecretsTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly string _first = CustomerSecret.Create();
    private readonly string _second = CustomerSecret.Create();

    [Fact]
    public void Secret_ThatWasReplaced_IsKnown_AlsoAfterLaterUpdates_AndIsNotStored()
    {
        Assert.Equal([false, false, false, false], new[] { _first, _second, _second, _second }.Select(Install));

        Assert.DoesNotContain(_first, string.Concat(Directory.GetFiles(_folder.Path).Select(File.ReadAllText)), StringComparison.Ordinal);
        Assert.Equal([true, false, true], new[] { _first, _first, _second }.Select(Install));
    }

    [Fact]
    public void Secret_ThatAnEarlierReleaseHasReplaced_IsKnownByThePreviousFile()
    {
        _folder.Write("previous.yaml", $"token: {_first}");
        _folder.Write("acme.yaml", $"token: {_second}");

        Assert.True(Install(_first));
    }

    [Fact]
    public void Secret_ThatIsPastedIntoTheInstalledFile_IsKnown()
    {
        Install(_first);
        Install(_second);
        _folder.Write("in-force.yaml", $"token: {_second}");
        _folder.Write("acme.yaml", $"token: {_first}");

        Assert.True(Install(_first));
    }

    public void Dispose() => _folder.Dispose();

    /// <summary>Writes the files as install does. True if the token is an earlier one.</summary>
    private bool Install(string token)
    {
        var (list, previous, config) = (_folder.File("acme.sha256"), _folder.File("previous.yaml"), _folder.File("acme.yaml"));
        var earlier = new EarlierSecrets(list, previous, config, _folder.File("in-force.yaml"));
        if (File.Exists(config))
            File.Move(config, previous, overwrite: true);
        File.WriteAllText(config, $"token: {token}");
        if (earlier.After(token) is { } hashes)
            File.WriteAllBytes(list, hashes);
        return earlier.Has(token);
    }
}
