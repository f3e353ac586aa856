namespace Pico.Agent.ClientPorts.Targets;

/// <summary>Thrown when a target of <c>PORT=*</c> cannot get an address.</summary>
/// <param name="message">The cause and the remedy.</param>
/// <param name="isLimit">True if there are too many targets; false for a fault of the machine.</param>
internal sealed class PortRefusalException(string message, bool isLimit) : Exception(message)
{
    /// <summary>True if there are too many targets; false for a fault of the machine.</summary>
    public bool IsLimit => isLimit;
}
