namespace Chronik.EndToEnd.Tests.Clusters.Processes;

/// <summary>Compiles a C file of this project for <see cref="NodeProcess.Preload"/>.</summary>
internal static class PreloadLibrary
{
    /// <summary>Returns the path of the library.</summary>
    /// <param name="source">The file's path in this project.</param>
    /// <param name="options">Further options of the compiler.</param>
    public static async Task<string> CompileAsync(string source, params string[] options)
    {
        string library = Path.Combine(AppContext.BaseDirectory, $"{Path.GetFileNameWithoutExtension(source)}.so");
        string file = Path.Combine(Shell.Repository, "tests", "Chronik.EndToEnd.Tests", source);
        await Shell.RunAsync("cc", ["-O2", "-shared", "-fPIC", "-o", library, file, .. options]);
        return library;
    }
}
