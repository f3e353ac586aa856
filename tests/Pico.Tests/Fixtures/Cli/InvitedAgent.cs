using System.Text.Json;
using Pico.AgentCommands;
using Pico.AgentCommands.Endpoints;
using Pico.Configuration.Loading;

namespace Pico.Tests.Fixtures.Cli;

/// <summary>The settings that an agent gets from an invitation, as it would find them in its container.</summary>
internal static class InvitedAgent
{
    /// <summary>Reads <paramref name="text"/> of the given <c>--for</c>. The container's files go to <paramref name="folder"/>.</summary>
    public static AgentSettings Load(string form, string text, TempFolder folder)
    {
        var variables = form switch
        {
            "compose" => Find(YamlDocuments.Read(text)[0].Value, "services", "pico-agent", "environment")
                .EnumerateObject().ToDictionary(variable => variable.Name, variable => $"{variable.Value}"),
            "kubernetes" => Mount(text, folder),
            _ => new() { ["PICO_CONFIG"] = folder.Write("loaded.yaml", text) },
        };
        var loaded = ConfigurationLoader.Load(AgentSettings.Definitions, new Dictionary<string, RawValue>(), variables, []);
        Assert.Empty(loaded.Problems.Concat(loaded.Warnings));
        var settings = loaded.Value;
        if (settings.EndpointsFile is { Length: > 0 } file)
            settings.Agent.Endpoints = EndpointFileParser.Parse(new StringReader(File.ReadAllText(file)), file, []);
        if (File.Exists(settings.Agent.TokenFile))
            (settings.Agent.Token, settings.Agent.TokenFile) = (File.ReadAllText(settings.Agent.TokenFile), "");
        return settings;
    }

    private static Dictionary<string, string> Mount(string text, TempFolder folder)
    {
        var objects = YamlDocuments.Read(text).ToDictionary(document => $"{Find(document.Value, "kind")}", document => document.Value);
        var pod = Find(objects["Deployment"], "spec", "template", "spec");
        var sources = Find(Find(pod, "volumes")[0], "projected", "sources");
        Write(objects["ConfigMap"], "data", Find(sources[0], "configMap", "name"));
        if (objects.TryGetValue("Secret", out var secret))
            Write(secret, "stringData", Find(sources[1], "secret", "name"));
        var container = Find(pod, "containers")[0];
        var mountPath = $"{Find(Find(container, "volumeMounts")[0], "mountPath")}/";
        return Find(container, "env").EnumerateArray().ToDictionary(
            variable => $"{Find(variable, "name")}",
            variable => Find(variable, "value").GetString()!.Replace(mountPath, folder.File("mounted-"), StringComparison.Ordinal));

        void Write(JsonElement source, string member, JsonElement mountedName)
        {
            Assert.Equal($"{mountedName}", $"{Find(source, "metadata", "name")}");
            foreach (var file in Find(source, member).EnumerateObject())
                folder.Write($"mounted-{file.Name}", $"{file.Value}");
        }
    }

    private static JsonElement Find(JsonElement value, params string[] path) => path.Aggregate(value, (inner, key) => inner.GetProperty(key));
}
