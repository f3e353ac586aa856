using Pico.Tunnel;

namespace Pico.Server.Tunnels;

/// <summary>One tunnel's registrations whose answers wait until their IDs are recorded, while its reader goes on. Thread-safe.</summary>
internal sealed class DeferredRegistrations(TunnelConnection tunnel)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<uint, Action<string?>> _waiting = [];

    /// <summary>Calls <paramref name="answer"/> once: with the result of <paramref name="recording"/>, or with a refusal if that is cancelled.</summary>
    public void Add(uint registrationId, Task<string?> recording, Action<string?> answer)
    {
        lock (_lock)
        {
            _waiting[registrationId] = answer;
            tunnel.Own(WaitAsync(registrationId, recording), "answering a registration");
        }
    }

    /// <summary>Refuses one registration if it still waits. It cannot be accepted after this has returned.</summary>
    public void Cancel(uint registrationId) => Answer(registrationId, "The agent has withdrawn the registration.");

    /// <summary>Refuses all that still wait.</summary>
    public void CancelAll()
    {
        lock (_lock)
        {
            foreach (var registrationId in _waiting.Keys.ToArray())
                Answer(registrationId, "The tunnel is closing.");
        }
    }

    private async Task WaitAsync(uint registrationId, Task<string?> recording) => Answer(registrationId, await recording);

    private void Answer(uint registrationId, string? refusal)
    {
        lock (_lock)
        {
            if (_waiting.Remove(registrationId, out var answer))
                answer(refusal);
        }
    }
}
