namespace Pico.Agent.ClientPorts;

/// <summary>A target of <c>PORT=*</c> gets no address.</summary>
/// <param name="message">Why not, and what would be right.</param>
/// <param name="isLimit">True if there are too many targets; false for a fault of the machine.</param>
internal sealed class PortRefusalException(string message, bool isLimit) : Exception(message)
{
    /// <summary>True if there are too many targets; false for a fault of the machine.</summary>
    public bool IsLimit => isLimit;
}
