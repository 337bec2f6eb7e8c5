using System.Net;
using System.Net.NetworkInformation;

namespace Chronik.Cli;

/// <summary>
/// The profile of <c>chronik local up</c>. The user has not asked for it, so it never takes commands away from a broker at the default
/// address: scripts that name no broker mean that one.
/// </summary>
/// <param name="isListening">Whether a program listens on a port of this machine.</param>
internal sealed class LocalProfile(ProfileStore store, Func<int, bool> isListening)
{
    public const string Name = "local";

    public const string HasYielded =
        $"a broker listens at {CommonOptions.DefaultBrokers}, so commands go there. For the local cluster, add --profile {Name}.";

    /// <summary>Reads the system's list of ports, and connects to none.</summary>
    public static bool IsListening(int port)
    {
        try
        {
            return IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Any(one => one.Port == port && IsLocal(one.Address));
        }
        catch (Exception e) when (e is NetworkInformationException or PlatformNotSupportedException)
        {
            return false;
        }
    }

    /// <summary>Stores and selects the profile of a cluster. Returns what to tell the user.</summary>
    public string Select(string folder, string brokers, string http)
    {
        if (store.Find(Name) is { LocalFolder: null }) return $"Your own profile {Name} stays as it is. Name this cluster with -b.";
        Profile profile = new() { Name = Name, Brokers = brokers, Http = http, LocalFolder = Path.GetFullPath(folder) };
        store.Save(profile);
        Selection? before = store.Selection;
        Selection selection = before?.Name == Name ? before : new Selection(Name, IsByLocalUp: true, before?.Name);
        if (Yields(selection, profile)) return $"Note: {HasYielded}";
        store.Select(selection);
        return $"Profile {Name} is selected: `chronik topic list` and other commands go to this cluster, until `chronik local down`.";
    }

    /// <summary>Deletes the profile, if it is that of this cluster. Returns what to tell the user; null if the selection stays.</summary>
    public string? Release(string folder)
    {
        if (store.Find(Name)?.LocalFolder is not { } own || Path.GetRelativePath(own, folder) != ".") return null;
        bool wasSelected = store.Selection?.Name == Name;
        store.Delete(Name);
        if (!wasSelected) return null;
        return store.Selection is { } former
            ? $"Profile {former.Name} is selected again."
            : $"No profile is selected: commands go to {CommonOptions.DefaultBrokers} again.";
    }

    /// <summary>Whether commands go to the default address, in spite of this selection.</summary>
    public bool Yields(Selection selection, Profile profile) =>
        selection is { IsByLocalUp: true, Former: null }
        && !profile.Brokers.Split(',').Contains(CommonOptions.DefaultBrokers)
        && isListening(SocketDialer.DefaultPort);

    private static bool IsLocal(IPAddress address) =>
        address.Equals(IPAddress.Loopback) || address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);
}
