# The manual's site, which ./Deploy/site/build writes. hooks.py selects the files and builds the navigation.
site_name: Conclave
docs_dir: ../../docs
site_dir: ../../.build/site
hooks: [hooks.py]

# A file:// address does not open a folder's index.html.
use_directory_urls: false

theme:
  name: null
  custom_dir: theme
  include_search_page: true

strict: true
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn
