namespace Pico.TestSupport.Programs;

/// <summary>A program is missing, has failed, or has not reached the state that its caller waited for.</summary>
public class ProgramException(string message, Exception? inner = null) : Exception(message, inner);
