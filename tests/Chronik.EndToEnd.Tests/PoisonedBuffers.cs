using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Chronik.EndToEnd.Tests;

/// <summary>Lets every broker that the tests start overwrite its returned buffers. Earlier releases ignore the variable.</summary>
internal static class PoisonedBuffers
{
    [ModuleInitializer]
    [SuppressMessage("Usage", "CA2255", Justification = "No other hook runs before all tests of a project.")]
    internal static void Use() => Environment.SetEnvironmentVariable("CHRONIK_POISON_BUFFERS", "1");
}
