using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace Pico.AgentCommands.Installing.Windows;

/// <summary>An entry of an access control list that allows something.</summary>
/// <param name="Account">The account's security identifier.</param>
/// <param name="Mask">The access mask.</param>
internal readonly record struct Grant(string Account, uint Mask);

/// <summary>Who may do what with an agent's files. Accounts are security identifiers, since their names depend on the system's language.</summary>
internal static class RightsRules
{
    /// <summary>The group of administrators.</summary>
    public const string Administrators = "S-1-5-32-544";

    public const string LocalSystem = "S-1-5-18";

    // FILE_GENERIC_READ and FILE_GENERIC_EXECUTE.
    private const uint ReadAndExecute = 0x1200A9;

    /// <summary>The virtual account of <paramref name="service"/>. Windows derives it from the name, so it is known before the service exists.</summary>
    public static string AccountOf(string service)
    {
#pragma warning disable CA5350 // Windows prescribes this hash.
        var hash = SHA1.HashData(Encoding.Unicode.GetBytes(service.ToUpperInvariant()));
#pragma warning restore CA5350
        return "S-1-5-80-" + string.Join('-', hash.Chunk(sizeof(uint)).Select(part => BinaryPrimitives.ReadUInt32LittleEndian(part)));
    }

    /// <summary>
    /// Returns a folder's security descriptor in SDDL. The folder's contents inherit the ACL, and the folder inherits nothing from its parent.
    /// </summary>
    public static string Describe(string account, bool isWritable) =>
        $"O:BAD:P(A;OICI;FA;;;SY)(A;OICI;FA;;;BA)(A;OICI;0x{(isWritable ? 0x1301BF : ReadAndExecute):x};;;{account})";

    /// <summary>
    /// True for a folder that does not have the ACL of <see cref="Describe"/> yet. Later changes to that ACL are not overwritten.
    /// </summary>
    /// <param name="inherits">Whether the folder inherits its parent's ACL.</param>
    /// <param name="grants">The ACL's allow entries.</param>
    /// <param name="account">The service's account. It has no entry in a folder that an administrator has restricted before the installation.</param>
    public static bool NeedsAcl(bool inherits, IEnumerable<Grant> grants, string account) =>
        inherits || !grants.Any(grant => grant.Account == account);

    /// <summary>True for accounts that already have full control of the machine.</summary>
    public static bool IsTrusted(string? account) => account is Administrators or LocalSystem;

    /// <summary>How an account has most likely got its rights to <paramref name="folder"/>, and the command that takes them away.</summary>
    public static string DescribeRemoval(string folder, string account) =>
        "\nExplorer grants this access permanently when a user opens the folder and chooses \"Continue\". If that is what happened, run: "
        + $"icacls \"{folder}\" /remove:g \"*{account}\" /t";

    /// <summary>
    /// Returns the first account with too many rights to a file, or null. An untrusted owner counts, because an owner can grant itself any right.
    /// </summary>
    /// <param name="owner">The file's owner.</param>
    /// <param name="grants">The ACL's allow entries. Deny entries are ignored, because their effect depends on order and group membership.</param>
    /// <param name="account">The service's account, which may read and run the file.</param>
    public static string? FindStranger(string owner, IEnumerable<Grant> grants, string account) => !IsTrusted(owner)
        ? owner
        : grants.FirstOrDefault(grant => !IsTrusted(grant.Account) && (grant.Mask & ~(grant.Account == account ? ReadAndExecute : 0)) != 0).Account;
}
