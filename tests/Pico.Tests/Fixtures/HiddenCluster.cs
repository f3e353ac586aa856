using System.Runtime.CompilerServices;

namespace Pico.Tests.Fixtures;

/// <summary>Hides the user's cluster. Some tests expect <c>pico controller</c> to refuse its options, and it would otherwise connect there if it did not.</summary>
internal static class HiddenCluster
{
    [ModuleInitializer]
    internal static void Hide() => Environment.SetEnvironmentVariable("KUBECONFIG", Path.Combine(AppContext.BaseDirectory, "no-kubeconfig"));
}
