using System.Net;

namespace Pico.Kubernetes.Resources.Client;

/// <summary>The API server refused. The message has its words.</summary>
internal sealed class KubeApiException(HttpStatusCode status, string reason, string message) : Exception(message)
{
    public HttpStatusCode Status { get; } = status;

    /// <summary>The API's own word for it, such as <c>AlreadyExists</c>; empty if there was none.</summary>
    public string Reason { get; } = reason;

    /// <summary>The paths of the fields that failed validation, such as <c>metadata.uid</c>.</summary>
    public IReadOnlyList<string> InvalidFields { get; init; } = [];

    public bool IsNotFound => Status == HttpStatusCode.NotFound;

    /// <summary>The API says that the object is not there. Any other 404 means that the address serves no such API.</summary>
    public bool IsMissingObject => IsNotFound && Reason == "NotFound" && !Message.StartsWith("the server could not find the requested resource", StringComparison.Ordinal);

    /// <summary>A resource version that is no longer kept: list again.</summary>
    public bool IsGone => Status == HttpStatusCode.Gone;

    public bool IsConflict => Status == HttpStatusCode.Conflict;

    public bool IsForbidden => Status == HttpStatusCode.Forbidden;

    /// <summary>Permissions, validation or admission stand against a write.</summary>
    public bool IsRefusal => Status is HttpStatusCode.Forbidden or HttpStatusCode.BadRequest or HttpStatusCode.UnprocessableEntity;
}
