namespace Pico.AgentCommands.Installing.Windows;

/// <summary>Restricts an agent's folder to its service and the administrators.</summary>
internal interface IFolderRights
{
    /// <summary>
    /// Creates both folders if necessary and sets their ACLs. Then verifies the ACLs of the agent's folder and its contents, except the logs.
    /// Throws <see cref="IOException"/> if anybody else could read a secret or change the program.
    /// </summary>
    /// <param name="folder">The folder that the service may read.</param>
    /// <param name="logs">The subfolder in which the service may write.</param>
    void Protect(string folder, string logs);
}
