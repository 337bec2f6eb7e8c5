using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Chronik.Tests;

/// <summary>Keeps tests, and the programs that they start, away from the profiles and the brokers of the user who runs them.</summary>
internal static class PrivateProfiles
{
    [ModuleInitializer]
    [SuppressMessage("Usage", "CA2255", Justification = "No other hook runs before all tests of a project.")]
    internal static void Use()
    {
        string folder = Path.Combine(Path.GetTempPath(), $"chronik-profiles-{Guid.NewGuid():N}");
        Environment.SetEnvironmentVariable("CHRONIK_PROFILES", folder);
        Environment.SetEnvironmentVariable("CHRONIK_PROFILE", null);
        Environment.SetEnvironmentVariable("CHRONIK_BROKERS", null);
        AppDomain.CurrentDomain.ProcessExit += (_, _) =>
        {
            if (Directory.Exists(folder)) Directory.Delete(folder, recursive: true);
        };
    }
}
