using System.Reflection;

namespace Chronik.ObjectStore;

/// <summary>
/// Loads the store for Azure on demand. Our libraries do not depend on Azure's SDK, because that would force its versions, and those of
/// Microsoft.Extensions, on every application. The store has its own assembly, so that an application without the SDK can still list the
/// types of all loaded assemblies.
/// </summary>
internal static class AzureLoader
{
    /// <summary>The version that the store is compiled against.</summary>
    public static AssemblyName Sdk => new("Azure.Storage.Blobs, Version=12.30.2.0");

    /// <summary>Why this process cannot use a store in Azure; null if it can.</summary>
    public static string? WhyNotLoadable(AssemblyName sdk) => IsLoadable(sdk)
        ? null
        : $"needs the package {sdk.Name} {sdk.Version?.ToString(3)} or later: add it to the application that hosts the broker";

    /// <exception cref="ObjectStoreException">The SDK is missing or too old.</exception>
    public static IObjectStore Open(AzureLocation location)
    {
        if (WhyNotLoadable(Sdk) is { } reason) throw new ObjectStoreException($"the store {location.Name} {reason}");
        Type store = Type.GetType("Chronik.ObjectStore.AzureStore, Chronik.ObjectStore.Azure", throwOnError: true)!;
        return store.GetMethod(nameof(Open))!.CreateDelegate<Func<AzureLocation, IObjectStore>>()(location);
    }

    private static bool IsLoadable(AssemblyName sdk)
    {
        try
        {
            return Assembly.Load(sdk).GetName().Version >= sdk.Version; // A test runner's resolver also returns older versions.
        }
        catch (Exception failure) when (failure is FileNotFoundException or FileLoadException)
        {
            return false;
        }
    }
}
