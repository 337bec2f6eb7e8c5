using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Chronik.Cli;

/// <summary>Opens the input and output of this process, so that they behave alike on all systems.</summary>
internal static partial class StandardStreams
{
    private const int UnixOutput = 1;
    private const int WindowsOutput = -11; // STD_OUTPUT_HANDLE

    private const int UnixBrokenPipe = 32; // EPIPE
    private const int WindowsBrokenPipe = unchecked((int)0x8007006D);
    private const int WindowsPipeClosing = unchecked((int)0x800700E8); // ERROR_NO_DATA
    private const int WindowsPipeNotConnected = unchecked((int)0x800700E9);

    /// <summary>Typed text arrives as UTF-8. Files and pipes keep their bytes.</summary>
    public static Stream OpenInput()
    {
        Stream input = Console.OpenStandardInput();
        if (!OperatingSystem.IsWindows() || Console.IsInputRedirected) return input;

        // Switching the input's code page would not do: with UTF-8, the console of Windows 10 delivers zeros for text that is not ASCII.
        return Encoding.CreateTranscodingStream(input, Console.InputEncoding, Encoding.UTF8);
    }

    /// <summary>
    /// Returns a stream whose writes throw when the reader of a pipe has ended, so that the command ends, too. .NET's console stream would
    /// ignore the broken pipe.
    /// </summary>
    public static Stream OpenOutput()
    {
        if (!Console.IsOutputRedirected) return Console.OpenStandardOutput();
        SafeFileHandle handle = new(OperatingSystem.IsWindows() ? GetStdHandle(WindowsOutput) : UnixOutput, ownsHandle: false);
        if (handle.IsInvalid) return Stream.Null; // Windows can start a process without an output.
        FileStream output = new(handle, FileAccess.Write, bufferSize: 0);
        return output.CanSeek ? Console.OpenStandardOutput() : output; // An output that can seek is a file, not a pipe.
    }

    /// <summary>True if a write failed because the reader of the pipe has ended, as <c>head</c> does.</summary>
    public static bool IsBrokenPipe(IOException failure) =>
        failure.HResult is UnixBrokenPipe or WindowsBrokenPipe or WindowsPipeClosing or WindowsPipeNotConnected;

    [LibraryImport("kernel32")]
    private static partial nint GetStdHandle(int number);
}
