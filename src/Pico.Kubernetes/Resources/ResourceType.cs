using k8s;
using k8s.Models;

namespace Pico.Kubernetes.Resources;

/// <summary>A kind of object and where the API server keeps it.</summary>
/// <typeparam name="T">What one object is read as.</typeparam>
internal sealed record ResourceType<T>(string Group, string Version, string Plural, string Kind)
    where T : IKubernetesObject<V1ObjectMeta>
{
    public string ApiVersion => Group.Length == 0 ? Version : $"{Group}/{Version}";

    /// <summary>How long a watch of this kind lasts at least; null for the informer's usual time.</summary>
    public TimeSpan? WatchDuration { get; init; }

    /// <summary>A reference by which Kubernetes deletes an object together with <paramref name="owner"/>, which is of this kind.</summary>
    public V1OwnerReference AsOwner(V1ObjectMeta owner) =>
        new() { ApiVersion = ApiVersion, Kind = Kind, Name = owner.Name, Uid = owner.Uid, Controller = true, BlockOwnerDeletion = false };

    /// <summary>The path of all objects (of a namespace, if one is given), or of one of them, or of a part of that one.</summary>
    public string Path(string? @namespace, string? name = null, string? subresource = null)
    {
        var path = Group.Length == 0 ? $"/api/{Version}" : $"/apis/{Group}/{Version}";
        if (!string.IsNullOrEmpty(@namespace))
            path += $"/namespaces/{Uri.EscapeDataString(@namespace)}";
        path += $"/{Plural}";
        if (name is not null)
            path += $"/{Uri.EscapeDataString(name)}";
        return subresource is null ? path : $"{path}/{subresource}";
    }
}
