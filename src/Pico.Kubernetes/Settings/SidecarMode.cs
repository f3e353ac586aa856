namespace Pico.Kubernetes.Settings;

/// <summary>How the injector adds an agent to a pod.</summary>
public enum SidecarMode
{
    /// <summary>As a native sidecar if the API server and every kubelet support that, else as a plain container.</summary>
    Auto,

    /// <summary>As a native sidecar if the API server supports that, whatever the kubelets are.</summary>
    Native,

    /// <summary>As a plain container.</summary>
    Container,
}
