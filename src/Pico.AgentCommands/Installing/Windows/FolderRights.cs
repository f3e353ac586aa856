using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;

namespace Pico.AgentCommands.Installing.Windows;

/// <summary>Sets and reads the access control lists. By default every user can read below <c>%ProgramData%</c>, and make files there.</summary>
/// <remarks>
/// Files created in Git Bash or Cygwin are refused, because the administrator's personal account owns them.
/// A file that is moved into the folder keeps its old ACL, so it is usually refused too.
/// </remarks>
[SupportedOSPlatform("windows")]
internal sealed class FolderRights(string service) : IFolderRights
{
    private const string Everyone = "S-1-1-0";
    private const AccessControlSections Sections = AccessControlSections.Owner | AccessControlSections.Access;

    private readonly string _account = RightsRules.AccountOf(service);

    public void Protect(string folder, string logs)
    {
        var root = new DirectoryInfo(folder);
        Prepare(root, isWritable: false);
        Verify(root, folder, logs);
        // The logs' ACL is not verified. They hold no secret, so an administrator may let a log collector read them.
        Prepare(new DirectoryInfo(logs), isWritable: true);
    }

    private void Prepare(DirectoryInfo folder, bool isWritable)
    {
        var rights = new DirectorySecurity();
        rights.SetSecurityDescriptorSddlForm(RightsRules.Describe(_account, isWritable), Sections);
        if (!folder.Exists)
            folder.Create(rights); // the ACL is set atomically, so the folder is never unprotected
        folder.Refresh();

        // An administrator may have created the folder to put a key there. A folder with an untrusted owner is refused, because it may contain anything.
        var found = Read(folder);
        if (!RightsRules.IsTrusted(found.Owner?.Value))
            throw Refusal(folder, $"it is owned by {NameOf(found.Owner?.Value ?? Everyone)}");
        var inherits = !found.ControlFlags.HasFlag(ControlFlags.DiscretionaryAclProtected);
        if (RightsRules.NeedsAcl(inherits, ListGrants(found), _account))
            folder.SetAccessControl(rights);
    }

    private void Verify(FileSystemInfo entry, string root, string logs)
    {
        var found = Read(entry);
        if (RightsRules.FindStranger(found.Owner?.Value ?? Everyone, ListGrants(found), _account) is { } stranger)
        {
            var advice = stranger == found.Owner?.Value ? "" : RightsRules.DescribeRemoval(root, stranger);
            throw Refusal(entry, $"{NameOf(stranger)} can read or change it", advice);
        }

        foreach (var child in (entry as DirectoryInfo)?.GetFileSystemInfos() ?? [])
        {
            if (!child.FullName.Equals(logs, StringComparison.OrdinalIgnoreCase))
                Verify(child, root, logs);
        }
    }

    // A null DACL allows everything. An ACE of an unknown type is assumed to do so too.
    private static IEnumerable<Grant> ListGrants(RawSecurityDescriptor found) =>
        found.DiscretionaryAcl?.Cast<GenericAce>()
            .Where(ace => ace is not QualifiedAce { AceQualifier: AceQualifier.AccessDenied })
            .Select(ace => ace is KnownAce known ? new Grant(known.SecurityIdentifier.Value, (uint)known.AccessMask) : new(Everyone, uint.MaxValue))
        ?? [new(Everyone, uint.MaxValue)];

    private static RawSecurityDescriptor Read(FileSystemInfo entry)
    {
        if (entry.Attributes.HasFlag(FileAttributes.ReparsePoint))
            throw Refusal(entry, "it is a link");
        FileSystemSecurity rights = entry is DirectoryInfo folder ? folder.GetAccessControl(Sections) : ((FileInfo)entry).GetAccessControl(Sections);
        return new(rights.GetSecurityDescriptorBinaryForm(), 0);
    }

    private static IOException Refusal(FileSystemInfo entry, string cause, string advice = "") => new(
        $"{entry.FullName} is not a safe location for a secret or a program: {cause}. Only administrators and the service may have access to it. "
        + $"Delete it, or correct its owner and permissions with icacls, and install again. The drive must support permissions, as NTFS does.{advice}");

    private static string NameOf(string account)
    {
        try
        {
            return new SecurityIdentifier(account).Translate(typeof(NTAccount)).Value;
        }
        catch (SystemException)
        {
            return account; // a deleted account, or a domain that does not answer
        }
    }
}
