using System.Net;
using System.Net.NetworkInformation;

namespace Chronik.Cli;

/// <summary>Manages the profile that <c>chronik local up</c> creates and selects, so that later commands go to the local cluster.</summary>
/// <remarks>
/// Scripts that name no broker expect the one at the default address. If another broker listens there, and the user has selected no
/// profile, this profile "yields": commands keep going to the default address.
/// </remarks>
/// <param name="isListening">Whether a program listens on a port of this machine.</param>
internal sealed class LocalProfile(ProfileStore store, Func<int, bool> isListening)
{
    public const string Name = "local";

    /// <summary>The message for the user when the profile yields.</summary>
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
        Selection? oldSelection = store.Selection;
        Selection selection =
            oldSelection?.Name == Name ? oldSelection : new Selection(Name, IsByLocalUp: true, Former: oldSelection?.Name);
        if (YieldsToDefault(selection, profile)) return $"Note: {HasYielded}";
        store.Select(selection);
        return $"Profile {Name} is selected: `chronik topic list` and other commands go to this cluster, until `chronik local down`.";
    }

    /// <summary>Deletes the profile, if it is that of this cluster. Returns what to tell the user; null if the selection stays.</summary>
    public string? Release(string folder)
    {
        if (store.Find(Name)?.LocalFolder is not { } profileFolder || Path.GetRelativePath(profileFolder, folder) != ".") return null;
        bool wasSelected = store.Selection?.Name == Name;
        store.Delete(Name); // If this profile was selected, the store selects the former one again.
        if (!wasSelected) return null;
        return store.Selection is { } former
            ? $"Profile {former.Name} is selected again."
            : $"No profile is selected: commands go to {CommonOptions.DefaultBrokers} again.";
    }

    /// <summary>Whether commands go to the default address, in spite of this selection.</summary>
    public bool YieldsToDefault(Selection selection, Profile profile) =>
        selection is { IsByLocalUp: true, Former: null }
        && !profile.Brokers.Split(',').Contains(CommonOptions.DefaultBrokers)
        && isListening(SocketDialer.DefaultPort);

    private static bool IsLocal(IPAddress address) =>
        address.Equals(IPAddress.Loopback) || address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);
}
