namespace Pico.AgentCommands.Installing.Windows;

/// <summary>Keeps an agent's folder for its service and the administrators.</summary>
internal interface IFolderRights
{
    /// <summary>
    /// Makes the two folders if they are missing, gives them their rights, and reads the rights back, with those of the files.
    /// Throws <see cref="IOException"/> if anybody else could read a secret or change the program.
    /// </summary>
    /// <param name="folder">What the service may read.</param>
    /// <param name="logs">The folder below it in which the service may write.</param>
    void Protect(string folder, string logs);
}
