using System.Runtime;
using System.Runtime.InteropServices;
using System.Text;
using Pico.Agent;
using Pico.Agent.Dialing;
using Pico.Agent.Local;
using Pico.AgentCommands.Checking;
using Pico.AgentCommands.Status;
using Pico.Configuration.Commands;
using Pico.Configuration.Loading;
using Pico.Core;
using Pico.Core.Customers;
using Pico.Core.Files;
using Pico.Core.Net;
using Pico.Options.Types;
using Pico.Tunnel.Protocol;

namespace Pico.AgentCommands.Installing;

/// <summary>
/// <c>install</c>: (1) reads the file as the service will, (2) shows what it permits or changes, and asks if access widens,
/// (3) makes a secret if the file has none, (4) checks, and (5) sets up the service. Only the last step touches an agent that runs.
/// </summary>
internal static class InstallVerb
{
    /// <summary>Creates the <c>install</c> command for <paramref name="program"/>.</summary>
    public static Verb Create(string program) => Create(program, agent => agent.CreateSetup(TimeProvider.System));

    /// <summary>Creates the <c>install</c> command with a custom service setup from <paramref name="createSetup"/>.</summary>
    public static Verb Create(string program, Func<InstalledAgent, IServiceSetup> createSetup) => new Verb<InstallSettings>(
        new VerbText
        {
            Name = "install",
            Summary = "Check a configuration, and run it as a systemd or Windows service.",
            Details =
                "Checks NAME.yaml, copies it and this binary, starts the hardened service pico-agent@NAME without root, and waits until its endpoints "
                + "are registered. If the file has no secret, the installer "
                + "generates one and prints its hash. Rerun the command to update the file or binary: HTTP requests "
                + "wait for the restart, and TCP connections close. The installer shows the changes, prompts if access widens, and keeps the previous file. "
                + "If anything fails, the previous agent is kept. A file with only a secret replaces just the installed token. Requires root. "
                + "Under systemd, a connected agent is not restarted if nothing has changed. "
                + "On Windows, run as administrator; the service is pico-agent-NAME.",
            Examples =
            [
                ("Install or update", $"{program} install acme.yaml"),
                ("In a script: install even if access widens", $"{program} install acme.yaml --if-wider install"),
                ("Apply the vendor's new secret", $"{program} install acme.token"),
            ],
            Docs = "docs/customer-guide.md",
        },
        () => InstallSettings.Definitions,
        (settings, context) => RunAsync(settings, createSetup, context))
        .Argument(
            "file", OptionTypes.ExistingFile, s => s.File, (s, v) => s.File = v, "File with a configuration or new secret. "
            + "Its name determines the service name.");

    private static async Task<int> RunAsync(InstallSettings install, Func<InstalledAgent, IServiceSetup> createSetup, VerbContext context)
    {
        if (InstalledAgent.OfFile(install.File) is not { } agent)
            return context.Fail(
                $"the service is named after the file, so rename {install.File} to something like acme.yaml. "
                + $"The name before the extension must be {EndpointId.Rule}", ExitCode.Usage);
        var setup = createSetup(agent);
        if ((setup.FindObstacle() ?? FindProgramProblem()) is { } problem)
            return context.Fail(problem);

        setup.ProtectExistingFiles();
        var config = InputFile.ReadBytes(install.File, YamlText.MaxSize); // (1)
        var secret = NewSecret.Find(config);
        if (secret is not null && !agent.IsInstalled)
            return context.Fail(
                $"{install.File} contains only a secret, which updates the agent named after the file, but {InstalledAgent.Missing(agent.Name)}",
                ExitCode.Usage);
        // Parse and install the same bytes, so that the administrator gets what was shown, whatever happens to the file meanwhile.
        var path = secret is null ? install.File : agent.Config;
        config = secret is null ? config : InputFile.ReadBytes(path, YamlText.MaxSize);
        var settings = OptionsFile.Read(AgentSettings.Definitions, path, out var mistakes, config);
        var problems = mistakes.Count > 0 ? [.. mistakes.Select(mistake => mistake.ToString())] : setup.FindProblems(settings);
        if (problems.Count > 0)
            return context.Fail($"{install.File} was not installed:\n  {string.Join("\n  ", problems.Select(PrintableText.Of))}", ExitCode.Usage);
        if (secret is not null)
        {
            if (NewSecret.FindProblem(secret, settings, config) is { } obstacle)
                return context.Fail($"{install.File} was not installed: {obstacle}", ExitCode.Usage);
            (config, settings.Agent.Token) = (NewSecret.Replace(config, settings.Agent.Token, secret), secret);
        }

        if (setup.FindForeignFile(config) is { } foreign)
            return context.Fail($"{foreign} already exists, and the installer replaces only its own files. Move that file, or rename {install.File}.");
        if (!install.Replaces && FindOtherServer(agent, settings) is { } other)
            return context.Fail(
                $"{agent.Service} connects to {other}. To add an agent for another vendor, rename {install.File}. If the server has moved, use --replace.");
        try
        {
            var plan = await InstallPlan.CreateAsync(agent, setup, new(path, settings, agent), config, InstalledAgent.All(), TimeProvider.System); // (2)
            var earlier = new EarlierSecrets(agent.EarlierHashes, agent.PreviousConfig, agent.Config, agent.ConfigInForce);
            var token = settings.Agent.Token;
            if (earlier.Has(token))
            {
                context.Warn(
                    $"{install.File} restores a secret that was already replaced. That secret may have leaked, or may soon expire and lock the agent out. "
                    + "Unless you intend to roll back, install the newest secret again.");
            }

            // A new secret must not start an agent that the customer has stopped.
            if (secret is not null && !await setup.IsRunningAsync())
            {
                await setup.WriteConfigAsync(config, plan.Previous);
                await RememberAsync();
                await context.Out.WriteLineAsync($"{agent.Config} has the new secret. {agent.Service} stays stopped.");
                return ExitCode.Clean;
            }

            if (!await plan.ConfirmAsync(agent, install.IfWider, context))
                return context.Fail("this would widen access, so nothing was changed. Correct the items marked WIDENS, or use --if-wider install.");
            return await InstallAsync(agent, setup, settings, config, plan, install.IsForced, RememberAsync, context);

            Task RememberAsync() => earlier.After(token) is { } hashes ? setup.WriteSecretAsync(agent.EarlierHashes, hashes) : Task.CompletedTask;
        }
        catch (AgentConfigurationException e)
        {
            return context.Fail(e.Message, ExitCode.Usage);
        }
        catch (OperationCanceledException)
        {
            return context.Fail("stopped; nothing was changed");
        }
    }

    private static async Task<int> InstallAsync(
        InstalledAgent agent, IServiceSetup setup, AgentSettings settings, byte[] config, InstallPlan plan, bool isForced, Func<Task> onInstalled,
        VerbContext context)
    {
        var options = settings.Agent;
        var secretFile = agent.SecretFor(options.Servers);
        var secret = settings.HasCredential ? null : File.Exists(secretFile) ? new TokenSource(secretFile).Read() : CustomerSecret.Create(); // (3)
        options.Token = secret ?? options.Token;

        // The service will not have this shell's proxy variables, so the check must ignore them too.
        var ignoresProxy = options.HttpProxy.Url.Length == 0 && options.Servers.Any(HasProxyInEnvironment);
        if (OperatingSystem.IsWindows())
            ProxyChoice.ForgetVariables(); // the service will use the system's proxy
        else if (options.HttpProxy.Url.Length == 0)
            options.HttpProxy = options.HttpProxy with { Url = HttpProxySettings.None };
        var report = await AgentCheck.RunAsync(settings, context.Out, TimeProvider.System, context.Stopping); // (4)
        isForced |= plan.Outweighs(report);
        var awaitsOperator = secret is not null && report.IsCredentialUnknown && report.Failed.All(step => step == CheckStep.Credential);
        if (report.Failed.Count > 0 && !awaitsOperator && !isForced)
        {
            var hint = ignoresProxy ? " The service does not inherit this shell's proxy variables: set http-proxy in the file." : "";
            return context.Fail($"the {report.Failed[0]} step failed, so nothing was changed. Use --force to install anyway.{hint}");
        }

        if (secret is not null)
        {
            await setup.WriteSecretAsync(secretFile, Encoding.ASCII.GetBytes(secret + "\n"));
            options.TokenFile = secretFile;
            await context.Out.WriteLineAsync(
                $"\nThe secret is in {secretFile}. Keep it there. The server's operator needs only its hash, which is safe to share:");
            await context.Out.WriteLineAsync($"  sha256: {CustomerSecret.Hash(secret)}");
        }

        if (awaitsOperator && !isForced && await agent.AskAsync() is { IsConnected: true })
            return context.Fail($"{agent.Service} is connected, and was left unchanged. Run this again after the operator has added the hash.");

        var mustRegister = report.Failed.Count == 0;
        Predicate<AgentState> isStarted = state => state.IsRegistered || !mustRegister;
        var kept = await TryKeepAsync(agent, setup, settings, config, isStarted); // (5)
        var state = kept ?? await setup.InstallAsync(settings, config, plan.Previous, isStarted);
        await onInstalled(); // before any output, which fails if the restart has closed the terminal
        await context.Out.WriteLineAsync($"\n{agent.Service} is running, and starts at boot. Its configuration is {agent.Config}.");
        if (kept is not null)
            await context.Out.WriteLineAsync("It was not restarted, because it is already running with this binary and these files.");
        if (setup.FindWarning(settings) is { } warning)
            context.Warn(warning);
        if (plan.Previous is not null)
            await context.Out.WriteLineAsync($"The previous configuration is saved as {agent.PreviousConfig}.");
        if ((secret is null && options.TokenFile.Length > 0) || options.ServerTls.KeyFile.Length > 0 || NamedFile.ListClientFiles(settings).Any())
            await context.Out.WriteLineAsync($"After you renew the agent's token, certificate or key, run: {agent.Restart}");
        if (mustRegister)
            state.Write(context.Out);
        else if (awaitsOperator)
            await context.Out.WriteLineAsync("The agent will connect within a minute after the operator adds the hash.");
        return ExitCode.Clean;
    }

    // Returns the running agent's state if it needs no restart, or null. Configuration management runs install again and again.
    private static async Task<AgentState?> TryKeepAsync(
        InstalledAgent agent, IServiceSetup setup, AgentSettings settings, byte[] config, Predicate<AgentState> isStarted)
    {
        if (await agent.AskAsync() is not { IsServing: true } state || !isStarted(state) || state.Config?.Digest != ConfigDigest.Of(config))
            return null;
        return await setup.TryKeepRunningAsync(settings, config) ? state : null;
    }

    // Returns why this build cannot be installed, or null. Only the executable is copied, and the systemd unit forbids JIT compilation.
    // RuntimeFeature cannot tell whether there is a JIT compiler, because PublishAot turns its switches off in managed builds too.
    private static string? FindProgramProblem()
    {
        if (OperatingSystem.IsLinux() && JitInfo.GetCompiledMethodCount() > 0)
        {
            var architecture = RuntimeInformation.OSArchitecture == Architecture.Arm64 ? "arm64" : "x64";
            return "this build needs .NET's JIT compiler, which the hardened service forbids. "
                + $"Ask your vendor for pico-agent-VERSION-linux-{architecture}.tar.gz, and run 'install' with the binary it contains.";
        }

        return File.Exists(Path.Combine(AppContext.BaseDirectory, "pico-agent.dll"))
            ? "this program needs .NET and other files. Ask your vendor for pico-agent-VERSION-win-x64.zip, and run 'install' with the binary it contains."
            : null;
    }

    // Returns the installed agent's server if the new file shares no server with it. Two vendors may send files with the same name.
    private static Uri? FindOtherServer(InstalledAgent agent, AgentSettings settings)
    {
        if (!agent.IsInstalled || !File.Exists(agent.Config))
            return null;
        var installed = OptionsFile.Read(AgentSettings.Definitions, agent.Config, out _).Agent.Servers;
        return installed.Count == 0 || installed.Any(settings.Agent.Servers.Contains) ? null : installed[0];
    }

    private static bool HasProxyInEnvironment(Uri server)
    {
        try
        {
            return new ProxyChoice("", Environment.GetEnvironmentVariable).For(server) is not null;
        }
        catch (FormatException)
        {
            return true;
        }
    }
}
