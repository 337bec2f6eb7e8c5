using Chronik.Architecture.Tests;

namespace Chronik.Storage.Tests;

public sealed class FileRenameTests
{
    [Theory]
    [InlineData(@"C:\", 256, @"C:\")]
    [InlineData(@"C:\", 257, @"\\?\C:\")]
    [InlineData(@"\\server\share\", 300, @"\\?\UNC\server\share\")]
    [InlineData(@"\\?\C:\", 300, @"\\?\C:\")]
    [InlineData(@"\\.\C:\", 300, @"\\.\C:\")]
    public void A_long_path_gets_the_prefix_that_Windows_needs(string root, int length, string expected)
    {
        string rest = new('a', length);
        Assert.Equal(expected + rest, FileRename.WindowsPath(root + rest));
    }

    [Theory]
    [InlineData(2, typeof(FileNotFoundException), 0x80070002)]
    [InlineData(3, typeof(DirectoryNotFoundException), 0x80070003)]
    [InlineData(5, typeof(UnauthorizedAccessException), 0x80070005)]
    [InlineData(32, typeof(IOException), 0x80070020)]
    [InlineData(183, typeof(IOException), 0x800700B7)]
    [InlineData(206, typeof(PathTooLongException), 0x800700CE)]
    public void A_Windows_error_becomes_the_usual_exception(int error, Type kind, uint result)
    {
        Exception failure = FileRename.Failure(error, "old", "new");
        Assert.Equal((kind, result), (failure.GetType(), unchecked((uint)failure.HResult)));
    }

    [Fact]
    public void All_renames_use_it()
    {
        IEnumerable<string> wrong = Repository.Files("src", ".cs")
            .Where(file => Path.GetFileName(file) is not ("FileRename.cs" or "StartProfile.cs")) // The start profile is only a cache.
            .Where(file => Repository.Read(file).Contains("File.Move(", StringComparison.Ordinal));
        Repository.Empty(wrong, "File.Move is not durable on Windows. Use FileRename.Move in:");
    }
}
