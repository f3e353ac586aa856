using System.Text.Json.Nodes;

namespace Pico.Cli.Invitations;

/// <summary>
/// Writes an invitation as Kubernetes manifests for two agents that meet the restricted Pod Security Standard.
/// Settings that are read only at startup are in the pod template, so a change causes a rollout and does not alter running pods.
/// The endpoints and the secret are in mounted files, which agents reload.
/// </summary>
internal static class KubernetesInvitation
{
    /// <summary>The label by which the commands for rotating a secret find the Deployment. Its value is the customer's name.</summary>
    public const string CustomerLabel = "pico.dev/invitation";

    /// <summary>Returns the file's content. The Secret comes first, because a kubelet that misses it waits before it tries again.</summary>
    public static string Write(Invitation invitation) => invitation.Introduce(Steps(invitation)) + Secret(invitation) + Agents(invitation);

    /// <summary>The shell command that applies the file, and fails unless its agents connect.</summary>
    public static string InstallCommand(Invitation invitation) =>
        $"kubectl apply -f {invitation.FileName} && kubectl rollout status deployment/{invitation.Name} --timeout 2m";

    /// <summary>The shell command that replaces the Secret of the Deployment <paramref name="name"/> with the content of <c>CUSTOMER.token</c>.</summary>
    /// <remarks>Unlike <c>apply</c>, it fails in a wrong namespace, and for agents that have no such Secret.</remarks>
    public static string ReplaceSecretCommand(string name, string customer) =>
        $"{CreateSecretCommand(name, customer)} --dry-run=client -o yaml | kubectl replace -f -";

    /// <summary>Indents all lines but the first. The default width suits a file in the ConfigMap.</summary>
    public static string Indent(string yaml, int width = 4) => yaml.TrimEnd().Replace("\n", "\n" + new string(' ', width), StringComparison.Ordinal);

    private static string CreateSecretCommand(string name, string customer) => $"kubectl create secret generic {name}-token --from-file=token={customer}.token";

    private static string[] Steps(Invitation invitation)
    {
        var (name, customer, hasOwnSecret) = (invitation.Name, invitation.Customer, invitation.Secret is null);
        string[] makeSecret =
        [
            $"Secret:   {Invitation.MakeSecretCommand($"{customer}.token")}",
            $"          {CreateSecretCommand(name, customer)} && rm {customer}.token",
        ];
        return
        [
            .. hasOwnSecret ? makeSecret : [],
            $"Install:  {InstallCommand(invitation)}",
            hasOwnSecret
                ? "          The agents become ready once the vendor has added the hash."
                : "          Then delete the Secret from this file. The rest holds no secret, and can go into git.",
            $"Check:    kubectl exec deployment/{name} -- pico-agent check",
            $"Status:   kubectl exec deployment/{name} -- pico-agent status",
            $"Logs:     kubectl logs -l app.kubernetes.io/name={name} --prefix",
            $"Rotate:   {ReplaceSecretCommand(name, customer)}",
            $"Remove:   kubectl delete -f {invitation.FileName} && kubectl delete secret {name}-token --ignore-not-found",
        ];
    }

    private static string Variables(Invitation invitation)
    {
        (string Name, string? Value)[] variables =
        [
            ("PICO_SERVER", ComposeInvitation.Literal(invitation.ServerList)),
            ("PICO_CONNECTIONS", invitation.Connections is { } connections ? $"{connections}" : null),
            ("PICO_TOKEN_FILE", "/etc/pico/token"),
            ("PICO_ENDPOINTS_FILE", "/etc/pico/endpoints.yaml"),
            ("PICO_CONNECTION_LOG", "stdout"),
            ("PICO_BIND_ADDR", ":8004"),
            ("PICO_STRICT_READINESS", "true"),
            ("PICO_SERVER_TLS_CA", invitation.Authorities),
        ];
        var given = variables.Where(variable => variable.Value is not null);
        return Invitation.Yaml(new JsonArray([.. given.Select(variable => new JsonObject { ["name"] = variable.Name, ["value"] = variable.Value })]));
    }

    private static string Agents(Invitation invitation)
    {
        var name = invitation.Name;
        return $$$"""
            apiVersion: v1
            kind: ConfigMap
            metadata:
              name: {{{name}}}
            data:
              # Running agents reload this within about a minute.
              endpoints.yaml: |
                {{{Indent(Invitation.Yaml(new JsonObject { ["endpoints"] = Invitation.ListOf(invitation.Endpoints) }))}}}
            ---
            apiVersion: apps/v1
            kind: Deployment
            metadata:
              name: {{{name}}}
              labels: {{{{CustomerLabel}}}: "{{{invitation.Customer}}}"}
            spec:
              replicas: 2
              # An agent is ready only while it is connected, so misconfigured agents never replace working ones.
              strategy:
                type: RollingUpdate
                rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
              selector:
                matchLabels: {app.kubernetes.io/name: {{{name}}}}
              template:
                metadata:
                  labels: {app.kubernetes.io/name: {{{name}}}}
                spec:
                  automountServiceAccountToken: false
                  enableServiceLinks: false
                  terminationGracePeriodSeconds: 70
                  securityContext:
                    runAsNonRoot: true
                    seccompProfile: {type: RuntimeDefault}
                  topologySpreadConstraints:
                    - topologyKey: kubernetes.io/hostname
                      maxSkew: 1
                      whenUnsatisfiable: ScheduleAnyway
                      labelSelector:
                        matchLabels: {app.kubernetes.io/name: {{{name}}}}
                      matchLabelKeys: [pod-template-hash] # on Kubernetes 1.26 or older, remove this line
                  containers:
                    - name: agent
                      image: "{{{invitation.Image}}}"
                      # Each agent option has an environment variable: max-bandwidth is PICO_MAX_BANDWIDTH.
                      env:
                        {{{Indent(Variables(invitation), width: 12)}}}
                      readinessProbe:
                        httpGet: {path: /ready, port: 8004}
                        periodSeconds: 2
                      livenessProbe:
                        httpGet: {path: /health, port: 8004}
                      resources:
                        requests: {cpu: 10m, memory: 32Mi}
                      securityContext:
                        allowPrivilegeEscalation: false
                        readOnlyRootFilesystem: true
                        capabilities: {drop: [ALL]}
                      volumeMounts:
                        - {name: config, mountPath: /etc/pico, readOnly: true}
                  volumes:
                    - name: config
                      projected:
                        sources: [{configMap: {name: {{{name}}}}}, {secret: {name: {{{name}}}-token}}]
            ---
            # A drain evicts one working agent at a time, and never waits for one that is not connected. On Kubernetes 1.26 or older, remove this part.
            apiVersion: policy/v1
            kind: PodDisruptionBudget
            metadata:
              name: {{{name}}}
            spec:
              maxUnavailable: 1
              unhealthyPodEvictionPolicy: AlwaysAllow
              selector:
                matchLabels: {app.kubernetes.io/name: {{{name}}}}

            """;
    }

    private static string Secret(Invitation invitation) => invitation.Secret is null ? "" : $"""

        # Delete this part once it is applied. It must not go into git, and applying it after a rotation would bring the old secret back.
        apiVersion: v1
        kind: Secret
        metadata:
          name: {invitation.Name}-token
        stringData:
          token: {invitation.Secret}
        ---

        """;
}
