using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.Endpoints;

/// <summary>Pods whose checks share workers and a rate. No group takes anything from another.</summary>
internal enum CheckGroup
{
    /// <summary>Pods that only have an annotation.</summary>
    Annotated,

    /// <summary>Annotated pods that have neither answered their last check nor changed since.</summary>
    SilentAnnotated,

    /// <summary>Pods of PicoEndpoints.</summary>
    Endpoints,

    /// <summary>Pods of PicoEndpoints that have neither answered their last check nor changed since.</summary>
    SilentEndpoints,
}

/// <summary>Knows the group of each pod that is checked, and the size of each group. Thread-safe.</summary>
internal sealed class CheckGroups
{
    /// <summary>How many groups there are.</summary>
    public static readonly int Count = Enum.GetValues<CheckGroup>().Length;

    private readonly Lock _lock = new();
    private readonly Dictionary<ObjectKey, CheckGroup> _groups = [];
    private readonly int[] _sizes = new int[Count];

    /// <summary>The pod's group. One that has none is only looked at, and waits with the annotated pods.</summary>
    public CheckGroup Of(ObjectKey pod)
    {
        lock (_lock)
            return _groups.GetValueOrDefault(pod, CheckGroup.Annotated);
    }

    /// <summary>Moves a pod into the group that fits it, and gives that group's size.</summary>
    public int Assign(ObjectKey pod, bool hasPicoEndpoint, bool isSilent)
    {
        var group = (hasPicoEndpoint, isSilent) switch
        {
            (true, false) => CheckGroup.Endpoints,
            (true, true) => CheckGroup.SilentEndpoints,
            (false, false) => CheckGroup.Annotated,
            (false, true) => CheckGroup.SilentAnnotated,
        };
        lock (_lock)
        {
            Remove(pod);
            _groups[pod] = group;
            return ++_sizes[(int)group];
        }
    }

    /// <summary>Takes a pod out of its group.</summary>
    public void Remove(ObjectKey pod)
    {
        lock (_lock)
        {
            if (_groups.Remove(pod, out var group))
                _sizes[(int)group]--;
        }
    }
}
