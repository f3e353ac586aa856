namespace Pico.ClusterTests.Charts;

/// <summary>A value of the chart, or an option of the servers, that restricts who reaches or uses Pico.</summary>
/// <param name="Name">Its name in docs/reference.json. An option's begins with <c>server.config.</c>.</param>
/// <param name="Value">A setting of it, as for <c>--set</c>.</param>
/// <param name="Loss">What the refusal of an upgrade that forgets it says.</param>
/// <param name="Kept">Other values, which the upgrade keeps.</param>
/// <param name="With">Values that cannot stay without it.</param>
internal sealed record RestrictingValue(string Name, string Value, string Loss, string Kept = "", string With = "");

/// <summary>Divides all values and options into those that restrict and those that do not.</summary>
internal static class RestrictingValues
{
    private const string Config = "server.config.";
    private const string NoAccounts = "auth.serviceAccounts.enabled=false";
    private const string Policies = "networkPolicy.enabled=true";
    private const string Tokens = "auth.clients.keysSecret=a,auth.clients.jwksEntry=a";
    private const string Domain = Config + "proxy.base-domain=example.com";

    public static IReadOnlyList<RestrictingValue> All { get; } =
    [
        .. OfPort("proxy", "clients"), .. OfPort("upstream", "agents"), .. OfPort("admin", "operators"), .. OfWayIn("proxy"), .. OfWayIn("upstream"),
        new("auth.serviceAccounts.policy", "prefix", "auth.serviceAccounts.policy: prefix"),
        new(Config + "upstream.auth.unclaimed", "prefix", "auth.serviceAccounts.policy: prefix"),
        new("auth.serviceAccounts.enabled", "false", "auth.serviceAccounts.enabled: false", "auth.agents.keysSecret=a,auth.agents.jwksEntry=a"),
        new("auth.issuers[0].name", "a", "the upstream port's token authentication", NoAccounts, "auth.issuers[0].secret=a"),
        new(Config + "upstream.auth.issuers[0].name", "a", "the upstream port's token authentication", NoAccounts),
        new(Config + "upstream.auth.customers-file", "/a", "the upstream port's token authentication", $"{NoAccounts},server.servicePorts="),
        new("server.tls.upstreamIssuerRef.name", "a", "the upstream port's TLS"),
        new(Config + "proxy.base-domain", "{example.com,example.org}", "example.org from proxy.base-domain", Domain),
        new(Config + "own-hosts", "pico.example.com", "pico.example.com from own-hosts", Domain),
        new(Config + "proxy.allow-preflights", "false", "proxy.allow-preflights: false"),
        .. from limit in (string[])["max-rate-per-client", "max-rate-per-endpoint", "max-request-body-size", "max-requests-per-client"]
           select new RestrictingValue($"{Config}proxy.{limit}", "1000", $"proxy.{limit}"),
        new("networkPolicy.enabled", "true", "the network policies of networkPolicy.enabled"),
        new("networkPolicy.egress.enabled", "true", "the network policies of networkPolicy.egress.enabled"),
        .. from list in (string[])["proxyFrom", "upstreamFrom", "adminFrom", "remoteFrom"]
           select new RestrictingValue($"networkPolicy.{list}[0].ipBlock.cidr", "10.0.0.0/8", $"the network policies of networkPolicy.{list}", Policies),
        new("controller.watchNamespaces", "{shop}", "controller.watchNamespaces"),
        new("controller.serviceRefs", "false", "controller.serviceRefs: false"),
        new("injector.namespaceSelector.matchLabels.team", "a", "injector.namespaceSelector"),
        new("rbac.aggregate", "false", "rbac.aggregate: false"),
        new("server.extraEnv[0].name", "PICO_ADMIN_AUTH_SECRET", "the admin port's token authentication", With: "server.extraEnv[0].value=a"),
    ];

    /// <summary>
    /// The values whose loss opens nothing: they open access themselves, make a connection fail, or only tune or place Pico. A name stands for all below it.
    /// </summary>
    public static string[] OtherValues { get; } = Words("""
        global enabled hooks nameOverride fullnameOverride commonLabels commonAnnotations clusterName allowLessProtection ipFamilyPolicy
        fixedIds podSecurityContext securityContext images monitoring cleanup tests gke crd.install rbac.create signUp.serviceAccounts signUp.mayChange
        server.{enabled,replicas,config,log,gracePeriod,sessionGracePeriod,drainDelay,terminationGracePeriodSeconds,minReadySeconds,ports,servicePorts}
        server.tls.{upstreamServerName,proxyServerName,adminServerName} server.upstream.{trustedProxies,proxyProtocol} server.autoscaling
        server.services.{proxy,upstream}.{type,port,nodePort,appProtocol} server.services.admin.{port,annotations}
        {server,controller}.{resources,podDisruptionBudget,topologySpreadConstraints,affinity,nodeSelector,tolerations,priorityClassName}
        {server,controller}.{podLabels,podAnnotations,serviceAccount,extraVolumes,extraVolumeMounts}
        cluster.{kubernetesDiscovery,evictUnreachable,domain,gossipKey} auth.{agents,clients,operators}.{secretEntries,publicKeyEntries,jwksEntry}
        controller.{enabled,replicas,log,refreshPods,urlTemplate,ports,checkAgents,hostNetwork,extraEnv}
        injector.{enabled,timeoutSeconds,failurePolicy,annotations,sidecarMode,certificate}
        injector.agent.{server,serverCa,tokenAudience,config,resources,nodeSelector,tolerations,priorityClassName,podLabels,podAnnotations}
        ingress.{proxy,upstream}.{enabled,hosts} gateway.{proxy,upstream}.{enabled,parentRefs} gateway.timeouts networkPolicy.egress.extra
        """);

    /// <summary>The same for options. The limits among them have a default, and the chart sets the account and the audience itself.</summary>
    public static string[] OtherOptions { get; } = Words("""
        cluster log kube-config node-id drain-delay grace-period session-grace-period admin.controller-account
        {proxy,upstream,admin}.{bind-addr,auth.clock-skew,tls.key-file,tls.client-auth} {proxy,upstream}.{trusted-proxies,proxy-protocol,max-connections}
        proxy.{access-log,client-audience,open-endpoints,ports,ports-file,service-ports,send-subject,restart-wait,proxy-protocol-from-http-proxy}
        proxy.{allow-unauthenticated-tls-passthrough,tls-passthrough-bind-addr} proxy.{connect,idle,keep-alive,request-head,response-head,stream-idle}-timeout
        proxy.max-{connections-per-client,requests-per-endpoint,request-head-size,response-head-size}
        upstream.{congestion-control,handshake-timeout,resume-timeout,min-resume-timeout}
        upstream.max-{endpoints-per-tunnel,handshakes-per-client,streams-per-tunnel,tunnels,tunnels-per-token}
        """);

    private static IEnumerable<RestrictingValue> OfPort(string port, string who)
    {
        var (options, keys) = ($"{Config}{port}", $"auth.{who}.keysSecret=a,auth.{who}.jwksEntry=a");
        var open = port == "upstream" ? NoAccounts : "";
        yield return new($"auth.{who}.keysSecret", "a", $"the {port} port's token authentication", open, $"auth.{who}.jwksEntry=a");
        foreach (var key in (string[])["secret", "secret-files", "public-key", "public-key-files", "jwks-file", "jwks-url"])
            yield return new($"{options}.auth.{key}", "a", $"the {port} port's token authentication", open);
        foreach (var claim in (string[])["issuer", "audience"])
        {
            yield return new($"auth.{who}.{claim}", "a", $"the {port} port's auth.{claim}", keys);
            yield return new($"{options}.auth.{claim}", "a", $"the {port} port's auth.{claim}", keys);
        }

        yield return new($"{options}.auth.algorithms", "{ES256}", $"the {port} port's auth.algorithms", keys);
        yield return new($"{options}.auth.require-endpoints", "true", $"the {port} port's auth.require-endpoints", keys);
        if (port != "admin")
            yield return new($"auth.{who}.requireEndpoints", "true", $"the {port} port's auth.require-endpoints", keys);
        yield return new($"auth.{who}.revoked", "{eve}", $"eve from auth.{who}.revoked", keys);
        yield return new($"{options}.auth.revoked-file", "/a", $"the {port} port's revoked-file", keys);
        yield return new($"server.tls.{port}Secret", "a", $"the {port} port's TLS");
        yield return new($"{options}.tls.certificate-file", "/a", $"the {port} port's TLS");
        yield return new($"{options}.tls.client-ca-file", "/a", $"the {port} port's client certificate authentication");
        yield return new($"{options}.allow-unauthenticated-from", "{10.0.0.0/8}", $"{port}.allow-unauthenticated-from", open);
    }

    private static IEnumerable<RestrictingValue> OfWayIn(string port)
    {
        var (service, ingress, gateway) = ($"server.services.{port}", $"ingress.{port}", $"gateway.{port}");
        var balancer = $"{Tokens},{service}.type=LoadBalancer";
        yield return new($"{service}.loadBalancerSourceRanges", "{10.0.0.0/8}", $"{service}.loadBalancerSourceRanges", balancer);
        yield return new($"{service}.loadBalancerClass", "a", $"{service}.loadBalancerClass", balancer);
        yield return new($"{service}.annotations.internal", "a", $"{service}.annotations", balancer);
        yield return new($"{service}.externalTrafficPolicy", "Local", $"{service}.externalTrafficPolicy: Local", $"{Tokens},{service}.type=NodePort");

        var hosts = $"{Tokens},{Domain},{ingress}.enabled=true,{ingress}.hosts={{a.example.com}}";
        yield return new($"{ingress}.tls[0].secretName", "a", $"{ingress}.tls", hosts);
        yield return new($"{ingress}.className", "a", $"{ingress}.className", hosts);
        yield return new($"{ingress}.annotations.allowlist", "a", $"{ingress}.annotations", hosts);

        var route = $"{Tokens},{Domain},{gateway}.enabled=true,{gateway}.parentRefs[0].name=a";
        yield return new($"{gateway}.hostnames", "{a.example.com}", $"{gateway}.hostnames", route);
        yield return new($"{gateway}.annotations.allowlist", "a", $"{gateway}.annotations", route);
    }

    private static string[] Words(string text) => [.. text.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries).SelectMany(Expand)];

    // As a shell expands a.{b,c}.
    private static IEnumerable<string> Expand(string word) => word.Split(['{', '}'], 3) is [var before, var choices, var after]
        ? choices.Split(',').SelectMany(choice => Expand(before + choice + after))
        : [word];
}
